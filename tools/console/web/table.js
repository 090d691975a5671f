// A table that sorts, filters and turns pages. Only one page of rows is ever in the document.
import { button, fill, h } from './dom.js';
import { count, least } from './format.js';

const NATURAL = new Intl.Collator('en', { numeric: true });

/** @template Row @template {Sum} N
 * @param {string} title @param {(row: Row) => N} order @param {(n: N) => Child} format @returns {Column<Row>} */
export const figure = (title, order, format = count) => ({ title, order, show: row => format(order(row)), style: 'number' });

/** @template Row @param {string} title @param {(row: Row) => string} order @param {(row: Row) => Child} show @returns {Column<Row>} */
export const words = (title, order, show = order, style = '') => ({ title, order, show, style });

/** A narrow screen shows the column's title in each cell.
 * @template Row @param {Column<Row>} column @param {Row} row */
function cell(column, row) {
    const element = h('td', column.style, column.show(row));
    element.dataset.title = column.title;
    return element;
}

/** @template Row */
export class Table {
    /** @param {Column<Row>[]} columns
     * @param {{empty?: string, find?: (row: Row) => string, tools?: Child, size?: number}} options `find`: what a filter looks in */
    constructor(columns, { empty = 'None.', find, tools, size = 50 } = {}) {
        this.columns = columns;
        this.options = { empty, find, size };
        /** @type {Row[]} */
        this.rows = [];
        /** @type {Row[]} */
        this.shown = [];
        this.page = 0;
        this.sorted = -1;
        this.direction = 1;
        this.filter = h('input', { type: 'search', placeholder: 'Filter', ariaLabel: 'Filter', oninput: () => this.turn(0) });
        this.heads = columns.map((c, i) => h('th', c.style, c.order ? button(c.title, () => this.sort(i)) : c.title));
        this.body = h('tbody');
        this.foot = h('div');
        this.node = h('div', '', find && h('div', 'row tools', this.filter, tools),
            h('div', 'scroll', h('table', '', h('thead', '', h('tr', '', this.heads)), this.body)), this.foot);
    }

    /** @param {Row[]} rows */
    set(rows) {
        this.rows = rows;
        this.turn(this.page);
        return this;
    }

    /** @param {number} column */
    sort(column) {
        this.direction = column === this.sorted ? -this.direction : this.columns[column].style === 'number' ? -1 : 1;
        this.sorted = column;
        this.heads.forEach(head => head.removeAttribute('aria-sort'));
        this.heads[column].setAttribute('aria-sort', this.direction > 0 ? 'ascending' : 'descending');
        this.turn(0);
    }

    /** @param {number} page */
    turn(page) {
        const { empty, find, size } = this.options, order = this.columns[this.sorted]?.order;
        const wanted = this.filter.value.trim().toLowerCase();
        const rows = this.rows.filter(row => !wanted || find?.(row).toLowerCase().includes(wanted));
        if (order) rows.sort((a, b) => this.direction * compare(order(a), order(b)));
        this.page = Math.max(0, Math.min(page, Math.ceil(rows.length / size) - 1));
        const from = this.page * size, to = Math.min(from + size, rows.length);
        this.shown = rows.slice(from, to);
        fill(this.body, this.shown.map(row => h('tr', '', this.columns.map(c => cell(c, row)))));
        fill(this.foot, !rows.length && h('div', 'empty', this.rows.length ? 'Nothing matches the filter.' : empty),
            rows.length > size && h('div', 'row end', h('span', 'dim', `${count(from + 1)}–${count(to)} of ${count(rows.length)}`),
                Object.assign(button('Previous', () => this.turn(this.page - 1)), { disabled: !from }),
                Object.assign(button('Next', () => this.turn(this.page + 1)), { disabled: to === rows.length })));
    }
}

/** @param {string | Sum} a @param {string | Sum} b */
function compare(a, b) {
    return typeof a === 'string' || typeof b === 'string' ? NATURAL.compare(String(a), String(b)) : least(a ?? -1) - least(b ?? -1);
}

// Elements. Every string reaches the page as a text node through here; the server's policy forbids markup made of strings.

/** Control characters, and those that turn the direction of writing, are shown and not obeyed.
 * @param {string} text */
export function visible(text) {
    const hidden = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;
    return text.replace(hidden, letter => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** @param {Child} child @returns {Node[]} */
function nodes(child) {
    if (Array.isArray(child)) return child.flatMap(nodes);
    if (child == null || child === false || child === '') return [];
    return [child instanceof Node ? child : document.createTextNode(visible(String(child)))];
}

/** @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag @param {string | Partial<HTMLElementTagNameMap[Tag]>} properties or its classes @param {Child[]} children */
export function h(tag, properties = '', ...children) {
    const element = document.createElement(tag);
    Object.assign(element, properties && typeof properties === 'string' ? { className: properties } : properties);
    for (const node of nodes(children)) element.append(node);
    return element;
}

/** Gives an element new content. What has not changed stays, and with it focus and selection.
 * @param {Element} parent @param {Child[]} children */
export function fill(parent, ...children) {
    const fresh = nodes(children), old = [...parent.childNodes];
    old.slice(fresh.length).forEach(node => node.remove());
    fresh.forEach((node, i) => {
        const was = old[i];
        if (!was) parent.append(node);
        else if (was.isEqualNode(node)) return;
        // Buttons of two rows look alike and act on different things.
        else if (was instanceof HTMLTableRowElement && !was.querySelector('button')) fill(was, [...node.childNodes]);
        else was.replaceWith(node);
    });
}

/** @param {string} page @param {Record<string, string>} [query] */
export const address = (page, query) => `#/${page}${query ? `?${new URLSearchParams(query)}` : ''}`;

/** @param {string} page @param {string} name */
export const link = (page, name) => h('a', { href: address(page, { name }), title: visible(name) }, name || '(no name)');

/** For text that its cell may cut short.
 * @param {string} text */
export const titled = text => h('span', { title: visible(text) }, text);

/** A name that wraps in a narrow cell.
 * @param {string} text */
export const unclipped = text => h('span', 'whole', text);

/** @param {string} label @param {string} href @param {boolean} current */
export function tab(label, href, current) {
    const element = h('a', { href }, label);
    if (current) element.setAttribute('aria-current', 'page');
    return element;
}

/** @param {string} title @param {Child[]} children */
export const card = (title, ...children) => h('section', 'card', title && h('h2', '', title), children);

/** @param {Record<string, Child>} figures */
export const tiles = figures => Object.entries(figures).map(([label, value]) => h('div', 'tile', h('span', '', label), h('b', '', value)));

/** @param {Tone} tone @param {Child} label */
export const badge = (tone, label) => h('span', `badge ${tone}`, label);

/** @param {Tone} tone @param {string} head @param {Child} rest */
export const notice = (tone, head, rest) => h('div', `notice ${tone}`, h('b', '', head), h('span', '', rest));

/** @param {Child} label @param {() => unknown} onclick */
export const button = (label, onclick, className = '') => h('button', { type: 'button', onclick, className }, label);

/** @param {string} ariaLabel @param {string[]} options */
export const select = (ariaLabel, options) => h('select', { ariaLabel }, options.map(value => h('option', { value }, value)));

/** @param {unknown} error */
export const messageOf = error => error instanceof Error ? error.message : String(error);

/** Asks the page that is shown for new figures. */
export const refreshNow = () => dispatchEvent(new Event('refresh'));

/** Says what a change has done. It stays above the page until the next dialog or page.
 * @param {string} head @param {string} rest */
export const tell = (head, rest) => dispatchEvent(new CustomEvent('told', { detail: notice('good', head, rest) }));

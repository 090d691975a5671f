// Forms and dialogs.
import { session } from './api.js';
import { button, fill, h, messageOf, refreshNow } from './dom.js';

/** @param {string} label @param {HTMLElement} control */
export const field = (label, control) => h('label', 'field', h('span', '', label), control);

/** What `act` throws is shown in the form.
 * @param {Child} body @param {string} verb @param {() => Promise<unknown>} act
 * @param {Child} [beside] */
export function form(body, verb, act, beside) {
    const problem = h('p', 'bad'), submit = h('button', 'primary', verb);
    problem.setAttribute('role', 'alert');
    const element = h('form', '', body, problem, h('div', 'row end', beside, submit));
    element.onsubmit = async event => {
        event.preventDefault();
        submit.disabled = true;
        fill(problem);
        await act().catch(error => fill(problem, messageOf(error)));
        submit.disabled = false;
    };
    return element;
}

/** @param {string} title @param {Child} body @param {() => Promise<unknown>} [act] */
export function dialog(title, body, verb = 'Close', act) {
    const box = h('dialog');
    box.onclose = () => box.remove();
    box.append(form([h('h2', '', title), body], verb, async () => {
        await act?.();
        box.close();
        refreshNow();
    }, act && button('Cancel', () => box.close())));
    document.body.append(box);
    box.showModal();
}

/** Says what would be lost, and does it when the name is typed.
 * @param {string} verb @param {string} name @param {string} loss @param {() => Promise<unknown>} act
 * @param {Child} [undo] how it can be undone */
export function destroy(verb, name, loss, act, undo) {
    const word = /^[\w.-]{1,60}$/.test(name) ? name : verb.toLowerCase(), typed = h('input', { autocomplete: 'off' });
    const body = [h('p', '', undo ? loss : `${loss} This cannot be undone.`), undo, field(`Type ${word} to confirm`, typed)];
    dialog(`${verb} ${name}`, body, verb, async () => {
        if (typed.value.trim() !== word) throw new Error(`Type ${word} first.`);
        await act();
    });
}

/** A button that leads to a change.
 * @param {string} label @param {() => unknown} open */
export function action(label, open, className = '') {
    const element = button(label, async () => {
        try {
            await open();
        } catch (error) {
            dialog(label, h('p', 'bad', messageOf(error)));
        }
    }, className);
    return Object.assign(element, session.right !== 'write' && { disabled: true, title: 'Sign in to make changes' });
}

/** Lines of key=value.
 * @param {string} text */
export function pairs(text) {
    return text.split('\n').filter(line => line.trim()).map(line => {
        const at = line.indexOf('=');
        if (at < 1) throw new Error(`${line}: must be key=value`);
        return { key: line.slice(0, at).trim(), value: line.slice(at + 1).trim() };
    });
}

/** A field for a time or an offset, as a choice beside it asks for.
 * @param {HTMLSelectElement} choice */
export function placeInput(choice) {
    const input = h('input', { hidden: true, step: '1', ariaLabel: 'Time or offset' });
    choice.addEventListener('input', () => {
        input.required = /time|offset/.test(choice.value);
        input.hidden = !input.required;
        input.type = /time/.test(choice.value) ? 'datetime-local' : 'number';
    });
    return { input, read: () => Math.max(0, input.type === 'number' ? Number(input.value) : new Date(input.value).getTime() || 0) };
}

// Forms and dialogs.
import { Refusal, session } from './api.js';
import { button, fill, h, messageOf, notice, refreshNow, tell } from './dom.js';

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

/** A string that `act` returns is its confirmation.
 * A change that was sent cannot be cancelled. If its dialog is closed all the same, as by the Back button, its result is still shown.
 * @param {string} title @param {Child} body @param {() => Promise<unknown>} [act] */
export function dialog(title, body, verb = 'Close', act) {
    const box = h('dialog'), cancel = button('Cancel', () => box.close());
    box.onclose = () => box.remove();
    box.addEventListener('cancel', event => cancel.disabled && event.preventDefault());
    box.append(form([h('h2', '', title), body], verb, async () => {
        cancel.disabled = true;
        try {
            const said = await act?.();
            if (typeof said === 'string' || (act && !box.open)) tell(`${title}:`, typeof said === 'string' ? said : 'Done.');
        } catch (error) {
            if (box.open) throw error;
            dialog(title, h('p', 'bad', messageOf(error)));
        } finally {
            cancel.disabled = false;
        }
        box.close();
        refreshNow();
    }, act && cancel));
    if (act) dispatchEvent(new CustomEvent('told'));
    document.body.append(box);
    box.showModal();
    return box;
}

/** For a change that the server may warn of. It is made once the person has accepted just those warnings.
 * @param {string} title @param {Child} body @param {string} verb @param {(accepted: string) => Promise<unknown>} act */
export function vettedDialog(title, body, verb, act) {
    const warning = h('div', 'stack'), anyway = h('input', { type: 'checkbox' });
    let warned = '';
    dialog(title, [body, warning], verb, () => act(anyway.checked ? warned : '').catch(error => {
        [warned, anyway.checked] = [error instanceof Refusal && error.accept || '', false];
        fill(warning, Boolean(warned) && [notice('warn', 'Warning.', messageOf(error).split('\n').map(line => h('p', '', line))),
            h('label', '', anyway, ` ${verb} anyway`)]);
        throw warned ? new Error('Nothing was changed.') : error;
    }));
}

/** What is being loaded for a dialog. */
const opening = new Set();

/** A second click opens no second dialog.
 * @param {string} title @param {() => unknown} open */
export async function openOnce(title, open) {
    if (opening.has(title) || document.querySelector('dialog[open]')) return;
    opening.add(title);
    try {
        await open();
    } catch (error) {
        dialog(title, h('p', 'bad', messageOf(error)));
    }
    opening.delete(title);
}

/** Says what would be lost, and does it when the name is typed.
 * @param {string} verb @param {string} name @param {string} loss @param {() => Promise<unknown>} act
 * @param {Child} [undo] how it can be undone */
export function destroy(verb, name, loss, act, undo) {
    const word = /^[\w.-]{1,60}$/.test(name) ? name : verb.toLowerCase(), typed = h('input', { autocomplete: 'off' });
    const body = [h('p', '', undo ? loss : `${loss} This cannot be undone.`), undo, field(`Type ${word} to confirm`, typed)];
    dialog(`${verb} ${name}`, body, verb, async () => {
        if (typed.value.trim() !== word) throw new Error(`Type ${word} first.`);
        return act();
    });
}

/** A button that leads to a change.
 * @param {string} label @param {() => unknown} open */
export function action(label, open, className = '') {
    const element = button(label, () => openOnce(label, open), className);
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

/** The browser's, in which times are shown and entered. */
export const zone = () => `Time zone: ${Intl.DateTimeFormat().resolvedOptions().timeZone}`;

/** A field for a time or an offset, as a choice beside it asks for.
 * @param {HTMLSelectElement} choice */
export function placeInput(choice, offsetType = 'number') {
    const input = h('input', { hidden: true, step: '1', ariaLabel: 'Time or offset' });
    const where = h('span', { className: 'dim', hidden: true }, zone());
    choice.addEventListener('input', () => {
        input.required = /time|offset/.test(choice.value);
        input.hidden = !input.required;
        input.type = /time/.test(choice.value) ? 'datetime-local' : offsetType;
        where.hidden = input.type === offsetType;
    });
    const read = () => Math.max(0, input.type === 'number' ? Number(input.value) : new Date(input.value).getTime() || 0);
    return { input, node: h('span', 'row', input, where), read };
}

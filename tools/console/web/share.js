// Ways out of the page: the clipboard, links and files.
import { button, fill, h } from './dom.js';

/** Over plain HTTP, except on localhost, browsers have only the older way.
 * @param {string} text */
async function copy(text) {
    if (navigator.clipboard) return navigator.clipboard.writeText(text);
    const put = (/** @type {ClipboardEvent} */ event) => {
        event.clipboardData?.setData('text/plain', text);
        event.preventDefault();
    };
    document.addEventListener('copy', put);
    const done = document.execCommand('copy');
    document.removeEventListener('copy', put);
    if (!done) throw new Error('refused');
}

/** @param {string} label @param {() => string} text */
export function copyButton(label, text, className = 'plain') {
    const element = button(label, async () => {
        fill(element, await copy(text()).then(() => 'Copied', () => 'The browser does not allow copying'));
        setTimeout(() => fill(element, label), 1500);
    }, className);
    return element;
}

/** @param {string} hash as `address` makes it */
export const linkTo = hash => new URL(hash, location.href).href;

/** @param {BlobPart[]} parts @param {string} download the file's name */
export function save(parts, download) {
    const href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }));
    h('a', { href, download }).click();
    URL.revokeObjectURL(href);
}

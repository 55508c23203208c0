// JSON as coloured text and as a collapsible tree. Numbers keep their text, which JavaScript would
// round.

import { h, button } from './dom.js';
import { count, counted } from './format.js';

/** @typedef {string | {isArray: boolean, entries: [string | null, Value][]}} Value */

const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"?|[[\]{},:]|\s+|[^\s[\]{},:"]+/g;
/** The entries of an array or object that are drawn at a time. */
const chunk = 200;
/** The entries that are drawn before nested values start out collapsed. */
const maxOpen = 300;

/** @param {string} text */
export function isJSON(text) {
    try {
        JSON.parse(text);
        return true;
    } catch {
        return false;
    }
}

/**
 * Returns a token without the escapes that need not be there, such as those of emoji.
 * @param {string} token
 */
const plain = (token) =>
    token.startsWith('"') && token.includes('\\u') && isJSON(token)
        ? JSON.stringify(JSON.parse(token))
        : token;

/**
 * Returns valid JSON without whitespace between its tokens.
 * @param {string} text
 */
export const compact = (text) => text.replace(tokens, (token) => token.trim());

/** @param {string} token */
function scalar(token) {
    const kind = token.startsWith('"') ? 'string' : /^[-\d]/.test(token) ? 'numeral' : 'keyword';
    return h('span', { class: kind }, plain(token));
}

/**
 * Colours JSON, which may be cut off.
 * @param {string} text
 */
export function coloured(text) {
    const all = text.match(tokens) ?? [];
    return all.map((token, index) => {
        if (/^[\s[\]{},:]/.test(token)) return token;
        return all[index + 1] === ':' ? h('span', { class: 'name' }, plain(token)) : scalar(token);
    });
}

/**
 * Parses valid JSON, without recursion.
 * @param {string} text
 * @returns {Value}
 */
function parse(text) {
    /** @type {Exclude<Value, string>[]} */
    const open = [{ isArray: true, entries: [] }];
    /** @type {string | null} */
    let name = null;
    for (const [token] of text.matchAll(tokens)) {
        const parent = open[open.length - 1];
        if (/^[\s,:]/.test(token)) continue;
        if (token === '}' || token === ']') open.pop();
        else if (!parent.isArray && name === null) name = token;
        else {
            /** @type {Value} */
            const value = /^[[{]/.test(token) ? { isArray: token === '[', entries: [] } : token;
            parent.entries.push([name, value]);
            name = null;
            if (typeof value !== 'string') open.push(value);
        }
    }
    return open[0].entries[0][1];
}

/**
 * @param {unknown} label what precedes the value
 * @param {Value} value
 * @param {{left: number}} budget the entries that may still be drawn unasked
 * @returns {HTMLElement}
 */
function node(label, value, budget) {
    if (typeof value === 'string') return h('div', null, label, scalar(value));
    const { isArray, entries } = value;
    const [opening, closing] = isArray ? '[]' : '{}';
    if (!entries.length) return h('div', null, label, opening + closing);
    const size = ` ${counted(entries.length, isArray ? 'item' : 'field')} ${closing}`;
    const body = h('div', { class: 'entries' });
    const summary = h('summary', null, label, opening, h('span', { class: 'size' }, size));
    const element = h('details', null, summary, body, closing);
    const more = button('', () => draw({ left: maxOpen }), { class: 'quiet' });
    let drawn = 0;

    /** @param {{left: number}} allowed */
    function draw(allowed) {
        const next = entries.slice(drawn, drawn + chunk);
        allowed.left -= next.length;
        for (const [name, inner] of next) {
            const title = h('span', { class: name ? 'name' : 'index' }, plain(name ?? `${drawn}`));
            body.append(node([title, ': '], inner, allowed));
            drawn += 1;
        }
        more.textContent = `Show more (${count(entries.length - drawn)} left)`;
        if (drawn < entries.length) body.append(more);
        else more.remove();
    }

    element.open = budget.left > 0;
    if (element.open) draw(budget);
    element.addEventListener('toggle', () => drawn === 0 && draw({ left: maxOpen }));
    return element;
}

/**
 * Returns the tree of valid JSON.
 * @param {string} text
 */
export const tree = (text) => node(null, parse(text), { left: maxOpen });

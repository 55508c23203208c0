// Record headers as lines of `name: value`. Every header has a line that yields the same bytes.

import { base64Of } from './content.js';
import { isJSON } from './tree.js';
import { escaped, hasHidden } from './visible.js';

/** @typedef {import('./content.js').Header} Header */

const prefix = 'base64:';

/**
 * @param {string} text
 * @param {boolean} isAmbiguous
 */
const quoted = (text, isAmbiguous) =>
    isAmbiguous || /^$|^["\s]|\n|\s$/.test(text) || hasHidden(text)
        ? escaped(JSON.stringify(text))
        : text;

/** @param {string} text */
const unquoted = (text) => (text.startsWith('"') && isJSON(text) ? JSON.parse(text) : text);

/** @param {Header[]} headers */
export const headerLines = (headers) =>
    headers
        .map(({ key, value }) => {
            const name = quoted(key, key.includes(':'));
            if (!value) return name;
            if (value.text === undefined) return `${name}: ${prefix}${base64Of(value)}`;
            return `${name}: ${quoted(value.text, value.text.startsWith(prefix))}`;
        })
        .join('\n');

/**
 * @param {string} text
 * @returns {Header[]}
 */
export const parseHeaders = (text) =>
    text
        .split('\n')
        .filter((line) => line.trim())
        .map((line) => {
            const [, name, rest] =
                /^("[^"\\]*(?:\\.[^"\\]*)*"|[^:]*)\s*(?::(.*))?$/s.exec(line.trim()) ?? [];
            const [key, value] = [unquoted(name.trim()), rest?.trim()];
            if (value === undefined) return { key, value: null };
            if (value.startsWith(prefix))
                return { key, value: { base64: value.slice(prefix.length) } };
            return { key, value: { text: unquoted(value) } };
        });

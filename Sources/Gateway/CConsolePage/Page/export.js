// Saves the records of a search as JSON Lines or CSV.

import { h, fill, field, select } from './dom.js';
import { get, post } from './api.js';
import { change } from './change.js';
import { base64Of, isCut, textOf } from './content.js';
import { compact, isJSON } from './tree.js';
import { count, counted } from './format.js';

/** @typedef {import('./content.js').KafkaRecord} KafkaRecord */
/** @typedef {import('./content.js').Content | null} Content */

const maxRecords = 100000;
/** The maximum length of a file, in characters. */
const maxLength = 256 << 20;

/**
 * @param {Content} content
 * @returns {[encoding: 'json' | 'text' | 'base64' | null, text: string]}
 */
function encoded(content) {
    if (!content) return [null, ''];
    const text = content.data ?? textOf(content);
    if (text === undefined) return ['base64', base64Of(content)];
    const isDocument = content.data !== undefined || /^\s*[[{]/.test(text);
    return isDocument && isJSON(text) ? ['json', compact(text)] : ['text', text];
}

/**
 * Returns the members for a key or value. JSON is embedded as text, so that no number is rounded.
 * @param {string} name
 * @param {Content} content
 */
function members(name, content) {
    const [encoding, text] = encoded(content);
    const value = encoding === 'json' ? text : JSON.stringify(encoding && text);
    return `"${name}":${value},"${name}Encoding":${JSON.stringify(encoding)}`;
}

/** @param {KafkaRecord} record */
const headers = (record) =>
    `[${record.headers.map(({ key, value }) => `{"key":${JSON.stringify(key)},${members('value', value)}}`)}]`;

/** @param {KafkaRecord} record */
const jsonLine = (record) =>
    `{"partition":${record.partition},"offset":${record.offset},"timestamp":${record.timestamp},` +
    `${members('key', record.key)},${members('value', record.value)},"headers":${headers(record)}}\n`;

/**
 * Quotes a cell. An apostrophe precedes whatever a spreadsheet would evaluate: at the start of the
 * cell, and after each character at which a spreadsheet of another locale may start a new cell.
 * @param {string} text
 */
function cell(text) {
    const safe = /^-\d+(\.\d+)?$/.test(text)
        ? text
        : text.replace(/(^|[;\t\r\n])((?:(?![\t\r\n])[\s"\p{C}])*[-=+@＝＋－＠])/gu, "$1'$2");
    return `"${safe.replace(/"/g, '""')}"`;
}

/** @param {KafkaRecord} record */
function csvLine(record) {
    const date = new Date(record.timestamp);
    const time = record.timestamp < 0 || Number.isNaN(date.getTime()) ? '' : date.toISOString();
    const [[keyEncoding, key], [valueEncoding, value]] = [record.key, record.value].map(encoded);
    const texts = [key, value, headers(record), keyEncoding ?? 'null', valueEncoding ?? 'null'];
    return `${record.partition},${record.offset},${time},${texts.map(cell)}\r\n`;
}

const formats = {
    jsonl: { head: '', line: jsonLine, type: 'application/jsonl' },
    csv: {
        // Without the byte order mark, Excel does not read the file as UTF-8.
        head: '\ufeffpartition,offset,timestamp,key,value,headers,key_encoding,value_encoding\r\n',
        line: csvLine,
        type: 'text/csv',
    },
};

/**
 * Runs a search from its start, and yields whole records.
 * @param {string} topic
 * @param {{keyFormat: string, valueFormat: string}} search
 * @param {number} limit
 * @param {AbortSignal} signal
 * @returns {AsyncGenerator<KafkaRecord>}
 */
async function* found(topic, search, limit, signal) {
    const { keyFormat, valueFormat } = search;
    let [rest, left] = [/** @type {unknown[]} */ ([]), limit];
    do {
        const body = { ...search, rest, limit: Math.min(left, 500) };
        const result = await post(['topics', topic, 'search'], body, signal);
        for (const row of result.rows) {
            const path = ['topics', topic, 'records', row.partition, row.offset];
            const record = isCut(row) ? await get(path, { keyFormat, valueFormat }, signal) : row;
            if (isCut(record)) {
                throw new Error(
                    `the record at offset ${row.offset} of partition ${row.partition} is larger ` +
                        'than 4 MiB; read it with martlet console-consumer',
                );
            }
            yield record;
        }
        [rest, left] = [result.rest, left - result.rows.length];
    } while (left > 0 && rest.length);
}

/**
 * @param {string} topic
 * @param {{keyFormat: string, valueFormat: string}} search the body of a search request
 */
export function exportRecords(topic, search) {
    const format = select(
        [
            ['jsonl', 'JSON Lines'],
            ['csv', 'CSV'],
        ],
        'jsonl',
        { autofocus: true },
    );
    const limit = h('input', {
        type: 'number',
        min: 1,
        max: maxRecords,
        value: 1000,
        required: true,
    });
    const progress = h('p', { class: 'hint', role: 'status' });
    const cancel = new AbortController();

    async function submit() {
        const { head, line, type } = format.value === 'csv' ? formats.csv : formats.jsonl;
        const lines = [];
        let length = 0;
        for await (const record of found(topic, search, Number(limit.value), cancel.signal)) {
            lines.push(line(record));
            length += lines[lines.length - 1].length;
            if (length > maxLength) {
                throw new Error(
                    `only ${count(lines.length - 1)} records fit into a file of 256 MiB`,
                );
            }
            if (lines.length % 500 === 0) fill(progress, `${count(lines.length)} records so far…`);
        }
        const href = URL.createObjectURL(new Blob([head, lines.join('')], { type }));
        h('a', { href, download: `${topic}.${format.value}` }).click();
        setTimeout(() => URL.revokeObjectURL(href), 60000);
        return lines.length;
    }

    const { dialog } = change({
        title: `Export records of ${topic}`,
        action: 'Export',
        done: (/** @type {number} */ total) => `Exported ${counted(total, 'record')}.`,
        fields: [
            h(
                'p',
                null,
                'Saves the records that match the current position, partition and filter.',
            ),
            h(
                'div',
                { class: 'fields' },
                field(
                    'Format',
                    format,
                    'CSV puts an apostrophe before text that looks like a formula.',
                ),
                field('Maximum records', limit),
            ),
            progress,
        ],
        submit,
    });
    dialog.addEventListener('close', () => cancel.abort());
}

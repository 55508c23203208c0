// The editor of a key or value in the dialog that produces a record.

import { h, fill, field, select, sentence } from './dom.js';
import { get, post } from './api.js';
import { base64Of } from './content.js';
import { whileTyping } from './layout.js';
import { json } from './format.js';

/** @typedef {import('./content.js').Content} Content */

const formats = [
    ['text', 'Text'],
    ['schema', 'JSON with a schema'],
    ['base64', 'Base64'],
    ['long', 'Long'],
    ['int', 'Int'],
    ['double', 'Double'],
    ['uuid', 'UUID (16 bytes)'],
    ['null', 'Null'],
];
const literal = ['text', 'base64', 'null'];

/**
 * Returns the format and the text with which an existing key or value is edited.
 * @param {Content} content
 */
function editable(content) {
    const { data, format } = content;
    if (data !== undefined && !content.isDataCut) {
        if (content.schema !== undefined) return ['schema', json(data) ?? data];
        if (format && format !== 'internal') return [format, data.replace(/"/g, '')];
    }
    // A text area turns carriage returns into line feeds.
    if (content.text !== undefined && !content.text.includes('\r')) return ['text', content.text];
    return ['base64', base64Of(content)];
}

/**
 * @param {object} options
 * @param {'Key' | 'Value'} options.name
 * @param {string} options.subject the subject that the topic's name implies
 * @param {boolean} options.hasSubject whether it exists
 * @param {Content | null} [options.original] the content of a record that is produced again
 * @param {() => void} options.changed called when `known` has a new result
 */
export async function payload({ name, subject: implied, hasSubject, original, changed }) {
    const isKey = name === 'Key';
    const fresh =
        original === null && !isKey ? 'null' : hasSubject && original !== null ? 'schema' : 'text';
    const [firstFormat, firstText] = original ? editable(original) : [fresh, ''];
    const area = h('textarea', { spellcheck: 'false', value: firstText, autofocus: !isKey });
    const format = select(formats, firstFormat, { onchange: reload });
    const subject = h('input', { value: implied, spellcheck: 'false', onchange: reload });
    const message = select([], '', { onchange: reload });
    const [subjectField, messageField] = [
        field(`${name} subject`, subject),
        field(`${name} message`, message),
    ];
    const status = h('p', { class: 'hint', role: 'status' });
    const first = { id: original?.schema, type: original?.format, subject: implied };
    /** The schema to encode with; that of the original until another subject is chosen. */
    const schema = { ...first };
    let example = '';
    /** @type {Content | undefined} */
    let encoded;

    const isUnchanged = () =>
        original &&
        format.value === firstFormat &&
        area.value === firstText &&
        subject.value === implied;

    /** @returns {Content | null | undefined} the bytes; undefined while they are not encoded */
    function known() {
        if (original && isUnchanged()) {
            return original.text === undefined
                ? { base64: original.base64 }
                : { text: original.text };
        }
        if (format.value === 'null' || (isKey && format.value === 'text' && !area.value))
            return null;
        if (format.value === 'base64') return { base64: area.value.replace(/\s/g, '') };
        return format.value === 'text' ? { text: area.value } : encoded;
    }

    /** @returns {Promise<Content | null>} */
    async function content() {
        if (isUnchanged() || literal.includes(format.value)) return known() ?? null;
        const isSame = schema.subject === subject.value;
        const result = await post(['encode'], {
            format: format.value,
            text: area.value,
            subject: subject.value,
            id: isSame ? schema.id : null,
            message: isSame ? message.value || original?.message : null,
        });
        if (result.problem)
            throw new Error(`the ${name.toLowerCase()} is invalid: ${result.problem}`);
        return result;
    }

    /** @type {(kind: string, text: string) => void} */
    const report = (kind, text) => fill(status, text).setAttribute('class', `hint ${kind}`);

    /** @param {Content | null} result */
    function accept(result) {
        encoded = result ?? undefined;
        if (isUnchanged()) report('', 'Unchanged: the original bytes are sent.');
        else if (format.value === 'schema')
            report('good', `Valid for ${schema.type} schema ${schema.id}.`);
        else if (format.value === 'null')
            report('', isKey ? '' : 'A tombstone, which deletes the key in a compacted topic.');
        else if (hasSubject && result)
            report('warn', `Consumers that use the schema of ${implied} may fail to read this.`);
        else report('', isKey && format.value === 'text' ? 'Leave empty for a null key.' : '');
        changed();
    }

    /** @param {Error} error */
    const reject = (error) => report('failed', sentence(error.message));
    const validate = whileTyping(content, accept, reject);

    /** Loads the subject's latest schema, and its example unless the user has typed something. */
    async function loadSchema() {
        const query = { message: schema.subject === subject.value ? message.value : '' };
        const wanted = subject.value;
        const latest = await get(['subjects', wanted, 'example'], query);
        if (wanted !== subject.value) return;
        Object.assign(schema, { id: latest.id, type: latest.type, subject: wanted });
        const chosen = query.message || latest.messages[0];
        fill(
            message,
            latest.messages.map((/** @type {string} */ text) =>
                h('option', { selected: text === chosen }, text),
            ),
        );
        const isUntouched = area.value === example;
        example = json(latest.example) ?? latest.example;
        if (isUntouched) area.value = example;
    }

    async function reload() {
        const hasSchema = format.value === 'schema';
        encoded = undefined;
        subjectField.hidden = !hasSchema;
        area.disabled = format.value === 'null';
        area.rows = (isKey ? 1 : 6) + (hasSchema ? (isKey ? 2 : 8) : 0);
        if (!hasSchema && area.value === example) area.value = example = '';
        try {
            if (original?.schema !== undefined && subject.value === implied)
                Object.assign(schema, first);
            else if (hasSchema) await loadSchema();
            validate(0);
        } catch (error) {
            reject(/** @type {Error} */ (error));
        }
        messageField.hidden = !hasSchema || message.length < 2;
    }

    area.addEventListener('input', () => {
        encoded = undefined;
        validate();
    });
    await reload();
    area.setSelectionRange(0, 0);
    const choices = h(
        'div',
        { class: 'fields' },
        field(`${name} format`, format),
        subjectField,
        messageField,
    );
    return {
        element: h('div', { class: 'payload' }, choices, field(name, area), status),
        known,
        content,
    };
}

// The dialogs that change the schema registry.

import { h, fill, field, select, sentence } from './dom.js';
import { post, remove } from './api.js';
import { change } from './change.js';
import { gatewayCommand } from './commands.js';
import { whileTyping } from './layout.js';
import { at, go } from './router.js';
import { json } from './format.js';

/**
 * @typedef {{name: string, subject: string, version: number}} Reference
 * @typedef {{schema: string, schemaType?: string, references?: Reference[]}} Schema
 */

/** @type {Record<string, string>} */
export const languages = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' };

/** @type {Record<string, string>} */
const templates = {
    AVRO: '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}',
    PROTOBUF: 'syntax = "proto3";\n\nmessage Order {\n  int64 id = 1;\n}\n',
    JSON: '{"type":"object","properties":{"id":{"type":"integer"}},"additionalProperties":false}',
};

/** @type {Record<string, string>} */
export const levels = {
    BACKWARD:
        'A new schema can read data written with the previous version. Upgrade consumers first.',
    BACKWARD_TRANSITIVE: 'A new schema can read data written with all earlier versions.',
    FORWARD:
        'The previous version can read data written with a new schema. Upgrade producers first.',
    FORWARD_TRANSITIVE: 'All earlier versions can read data written with a new schema.',
    FULL: 'A new schema is backward and forward compatible with the previous version.',
    FULL_TRANSITIVE: 'A new schema is backward and forward compatible with all earlier versions.',
    NONE: 'Compatibility is not checked.',
};

/**
 * Returns a schema's text, indented if it is JSON.
 * @param {string} text
 */
export const indented = (text) => json(text) ?? text;

/**
 * Parses lines of `name=subject:version`.
 * @param {string} text
 */
const parseReferences = (text) =>
    text
        .split('\n')
        .filter((line) => line.trim())
        .map((line) => {
            const [, name, subject, version] = /^([^=]+)=(.+):(-?\d+)$/.exec(line.trim()) ?? [];
            if (!name)
                throw new Error(
                    `the reference '${line}' does not have the form name=subject:version`,
                );
            return { name: name.trim(), subject: subject.trim(), version: Number(version) };
        });

/** @param {{is_compatible: boolean, messages?: string[]}} result */
const verdict = ({ is_compatible: isCompatible, messages = [] }) =>
    isCompatible
        ? h('p', { class: 'good' }, 'The schema is valid and compatible.')
        : h(
              'div',
              { class: 'failed' },
              h('p', null, 'The registry would reject this schema:'),
              h(
                  'ul',
                  { tabindex: 0 },
                  messages
                      .map((message) => h('li', null, readable(message)))
                      .filter((item) => item.textContent),
              ),
          );

/**
 * Returns the sentence in one of the registry's messages, or nothing for its context.
 * @param {string} message
 */
function readable(message) {
    if (/^\{(oldSchema|validateFields|compatibility)/.test(message)) return '';
    const description = /description: ?(['"])(.*?)['"](?:, (?:additionalInfo|path):.*)?\}$/s.exec(
        message,
    );
    return sentence(description?.[2] ?? message);
}

/**
 * Registers a schema, checking its compatibility while it is edited.
 * @param {string} [known] the subject
 * @param {Schema} [latest] its latest version, to start from
 */
export function register(known = '', latest) {
    const subject = h('input', {
        value: known,
        required: true,
        readonly: Boolean(latest),
        autofocus: !known,
        placeholder: 'orders-value',
    });
    const type = select(Object.entries(languages), latest?.schemaType ?? 'AVRO');
    let template = indented(latest?.schema ?? templates.AVRO);
    const text = h('textarea', {
        rows: 14,
        spellcheck: 'false',
        required: true,
        value: template,
        autofocus: Boolean(known),
    });
    const references = h('textarea', {
        rows: 2,
        spellcheck: 'false',
        value: (latest?.references ?? [])
            .map((one) => `${one.name}=${one.subject}:${one.version}`)
            .join('\n'),
    });
    const status = h('div', { role: 'status', 'aria-label': 'Compatibility' });
    const body = () => ({
        schemaType: type.value,
        schema: text.value,
        references: parseReferences(references.value),
    });
    const check = whileTyping(
        async () =>
            subject.value && verdict(await post(['subjects', subject.value, 'check'], body())),
        (result) => fill(status, result),
        (error) => fill(status, h('p', { class: 'failed' }, sentence(error.message))),
    );
    type.addEventListener('input', () => {
        if (latest || text.value !== template) return;
        text.value = template = indented(templates[type.value]);
    });
    const { dialog } = change({
        title: latest ? `New version of ${known}` : 'Register a schema',
        action: 'Register',
        isWide: true,
        done: (/** @type {{id: number}} */ { id }) => `The schema is registered with ID ${id}.`,
        then: () => go(at('schemas', subject.value)),
        fields: [
            h(
                'div',
                { class: 'fields' },
                field(
                    'Subject',
                    subject,
                    !latest && 'Serializers use TOPIC-value and TOPIC-key by default.',
                ),
                field('Type', type),
            ),
            field('Schema', text),
            status,
            field('References', references, 'One name=subject:version per line.'),
        ],
        command() {
            try {
                const schema =
                    type.value === 'PROTOBUF' ? text.value : text.value.replace(/\n\s*/g, '');
                return gatewayCommand(
                    'POST',
                    ['subjects', subject.value || 'SUBJECT', 'versions'],
                    { ...body(), schema },
                );
            } catch {
                // The status line reports the malformed reference.
                return null;
            }
        },
        submit: () => post(['subjects', subject.value, 'versions'], body()),
    });
    text.setSelectionRange(0, 0);
    text.scrollTop = 0;
    dialog.addEventListener('input', () => check());
}

/**
 * @param {string | null} subject null for the global level
 * @param {string} current empty if the subject inherits the global level
 * @param {() => void} then
 */
export function setLevel(subject, current, then) {
    const choices = Object.keys(levels).map((name) => [name, name]);
    const meaning = h('p', { class: 'hint', role: 'status' }, levels[current]);
    const level = select(
        subject === null ? choices : [['', 'Use the global level'], ...choices],
        current,
        {
            autofocus: true,
            onchange: () => fill(meaning, levels[level.value]),
        },
    );
    const path = subject === null ? ['config'] : ['config', subject];
    const { confirm } = change({
        title:
            subject === null ? 'Global compatibility level' : `Compatibility level of ${subject}`,
        action: 'Save',
        done: 'The compatibility level was changed.',
        then,
        fields: [field('Level', level), meaning],
        command: () =>
            level.value
                ? gatewayCommand('PUT', path, { compatibility: level.value })
                : gatewayCommand('DELETE', path),
        submit: () => post(['compatibility'], { subject, level: level.value || null }),
    });
    confirm.disabled = true;
    level.addEventListener('change', () => (confirm.disabled = level.value === current));
}

/**
 * Soft-deletes a subject or one of its versions.
 * @param {string} subject
 * @param {number | null} version
 * @param {() => void} then
 */
export function deleteSchema(subject, version, then) {
    const path =
        version === null ? ['subjects', subject] : ['subjects', subject, 'versions', version];
    const name = version === null ? `subject ${subject}` : `version ${version} of ${subject}`;
    change({
        title: `Delete ${name}`,
        action: 'Delete',
        isDangerous: true,
        done: `Deleted ${name}.`,
        then,
        fields: [
            h(
                'p',
                null,
                'This is a soft delete: records that were written with it can still be read.',
            ),
        ],
        command: () => gatewayCommand('DELETE', path),
        submit: () => remove(path),
    });
}

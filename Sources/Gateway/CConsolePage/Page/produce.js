import { h, field } from './dom.js';
import { post } from './api.js';
import { change } from './change.js';
import { command, quote } from './commands.js';
import { raw } from './format.js';

const prefix = 'base64:';

/** Bytes as a field has them: text, or base64 where a field would not keep them. */
function written(content) {
    if (!content) return '';
    if (content.text !== undefined && !content.text.includes('\r')) return content.text;
    return prefix + btoa(String.fromCharCode(...raw(content)));
}

/** The reverse, as the server wants it. */
const read = (text) =>
    text.startsWith(prefix) ? { base64: text.slice(prefix.length).trim() } : { text };

/** Asks for a record and sends it. `like` is one that is to be sent again, changed or not. */
export function produce(topic, like, then) {
    const value = h('textarea', {
        rows: 7,
        spellcheck: 'false',
        value: written(like?.value),
        autofocus: true,
    });
    const key = h('input', { value: written(like?.key), spellcheck: 'false', autocomplete: 'off' });
    const partition = h('input', { type: 'number', min: 0, placeholder: 'by key' });
    const headers = h('textarea', {
        rows: 2,
        spellcheck: 'false',
        placeholder: 'source: web',
        value: (like?.headers ?? [])
            .map((header) => header.key + (header.value ? `: ${written(header.value)}` : ''))
            .join('\n'),
    });
    const isTombstone = h('input', {
        type: 'checkbox',
        checked: Boolean(like) && !like.value,
        onchange: () => show(),
    });
    const show = () => {
        value.disabled = isTombstone.checked;
    };
    show();
    const record = () => ({
        key: key.value ? read(key.value) : null,
        value: isTombstone.checked ? null : read(value.value),
        headers: headers.value
            .split('\n')
            .filter((line) => line.trim())
            .map(header),
        partition: partition.value ? Number(partition.value) : null,
    });
    change({
        title: `Produce a record to ${topic}`,
        action: 'Produce',
        then,
        done: (place) =>
            `Written to partition ${place.partition} at offset ${place.offset ?? 'unknown'}.`,
        fields: [
            field(
                'Value',
                value,
                `Enter text, or ${prefix} followed by Base64 for binary data. The same applies to keys and headers.`,
            ),
            h(
                'label',
                { class: 'check' },
                isTombstone,
                'Null value (a tombstone, which deletes the key in a compacted topic)',
            ),
            h(
                'div',
                { class: 'fields' },
                field('Key', key, 'Leave empty for a null key.'),
                field('Partition', partition),
            ),
            field('Headers', headers, 'One name: value per line.'),
        ],
        command: () => line(topic, record()),
        submit: () => post(['topics', topic, 'records'], record()),
    });
}

/** `name: value`, or a name alone for a header without a value. */
function header(text) {
    const colon = text.indexOf(':');
    if (colon < 0) return { key: text.trim(), value: null };
    return { key: text.slice(0, colon).trim(), value: read(text.slice(colon + 1).trim()) };
}

/** Nothing where `console-producer`, which reads lines of text, cannot do the same. */
function line(topic, { key, value, headers, partition }) {
    const parts = [];
    const properties = [];
    if (headers.length) {
        parts.push(headers.map((one) => `${one.key}:${one.value?.text}`).join(','));
        properties.push('parse.headers=true');
    }
    if (key) {
        parts.push(key.text);
        properties.push('parse.key=true');
    }
    parts.push(value ? value.text : 'NULL');
    if (!value) properties.push('null.marker=NULL');
    const isText =
        parts.every((part) => part !== undefined && !/[\n\t]/.test(part)) &&
        headers.every(
            (one) => one.value?.text !== undefined && !/[,:]/.test(one.key + one.value.text),
        );
    if (partition !== null || !isText) return null;
    const form = `${parts.map(() => '%s').join('\\t')}\\n`;
    return (
        `printf '${form}' ${parts.map(quote).join(' ')} | ` +
        command(
            'console-producer',
            '--topic',
            topic,
            properties.flatMap((property) => ['--reader-property', property]),
        )
    );
}

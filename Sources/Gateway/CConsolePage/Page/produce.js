import { h, field, notify, sentence } from './dom.js';
import { get, post } from './api.js';
import { change, changeButton } from './change.js';
import { clusterID, command, gatewayCommand, quote } from './commands.js';
import { base64Of } from './content.js';
import { headerLines, parseHeaders } from './headers.js';
import { payload } from './payload.js';

/** Asks for a record and sends it. `like` is one that is to be sent again, changed or not. */
export async function produce(topic, like, then) {
    const subjects = await get(['topics', topic, 'subjects']).catch((error) => {
        notify(sentence(`cannot look up the topic's schemas: ${error.message}`));
        return {};
    });
    let dialog;
    const [key, value] = await Promise.all(
        ['Key', 'Value'].map((name) =>
            payload({
                name,
                subject: `${topic}-${name.toLowerCase()}`,
                hasSubject: Boolean(subjects[name.toLowerCase()]),
                original: like?.[name.toLowerCase()],
                changed: () => dialog?.update(),
            }),
        ),
    );
    const partition = h('input', {
        type: 'number',
        min: 0,
        placeholder: 'by key',
        value: like?.partition,
    });
    const headers = h('textarea', {
        rows: 2,
        spellcheck: 'false',
        placeholder: 'source: web',
        value: headerLines(like?.headers ?? []),
    });
    const record = (key, value) => ({
        key,
        value,
        headers: parseHeaders(headers.value),
        partition: partition.value ? Number(partition.value) : null,
    });
    dialog = change({
        title: `Produce a record to ${topic}`,
        action: 'Produce',
        isWide: true,
        then,
        done: (place) =>
            `Written to partition ${place.partition} at offset ${place.offset ?? 'unknown'}.`,
        fields: [
            h(
                'div',
                { class: 'columns' },
                value.element,
                h(
                    'div',
                    { class: 'payload' },
                    key.element,
                    field(
                        'Headers',
                        headers,
                        'One name: value per line. Either may be a JSON string, and a binary value is base64: followed by Base64.',
                    ),
                    field('Partition', partition),
                ),
            ),
        ],
        command() {
            const known = record(key.known(), value.known());
            if (known.key === undefined || known.value === undefined) return null;
            const text = line(topic, known) ?? request(topic, known);
            return text.length < 50_000 ? text : null;
        },
        submit: async () =>
            post(['topics', topic, 'records'], record(await key.content(), await value.content())),
    });
}

/** The request to the REST API, which takes any bytes. */
function request(topic, { key, value, headers, partition }) {
    const data = (content) => (content ? { type: 'BINARY', data: base64Of(content) } : undefined);
    return gatewayCommand('POST', ['v3', 'clusters', clusterID(), 'topics', topic, 'records'], {
        partition_id: partition ?? undefined,
        key: data(key),
        value: data(value),
        headers: headers.map((one) => ({ name: one.key, value: data(one.value)?.data })),
    });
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
        parts.every((part) => part !== undefined && !/[\n\r\t]/.test(part)) &&
        (value || ![key, ...headers.map((one) => one.value)].some((one) => one?.text === 'NULL')) &&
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

/** The visited topics that a link copies, which reject records. */
const copies = new Set();

/** Records whether a link copies a topic. */
export function setCopy(topic, isCopy) {
    if (isCopy) copies.add(topic);
    else copies.delete(topic);
}

/** A button that produces to a topic; null if a link copies that topic. */
export const produceButton = (topic, text, onclick, properties) =>
    copies.has(topic) ? null : changeButton(text, onclick, properties);

import { h, fill, button, copyButton, failure, field, select } from './dom.js';
import { get } from './api.js';
import { produce, produceButton } from './produce.js';
import { isCut, lacksBytes, textOf } from './content.js';
import { coloured, isJSON, tree } from './tree.js';
import { at } from './router.js';
import { bytes, count, hex, json, raw, time, unknown } from './format.js';

/** How keys and values can be shown. */
export const forms = [
    ['auto', 'JSON or text'],
    ['text', 'Text'],
    ['hex', 'Hex'],
];

const heads = [
    ['Partition', 'rank2 number'],
    ['Offset', 'number'],
    ['Time', 'rank2'],
    ['Key', 'key'],
    ['Value', 'wide'],
];

/** A table of records whose rows open; each record is in it once. */
export class RecordTable {
    #topic;
    #form;
    #body = h('tbody');
    #rows = new Map();

    /** `form()` says how keys and values are shown: `as`, `keyFormat` and `valueFormat`. */
    constructor(topic, form) {
        this.#topic = topic;
        this.#form = form;
        this.element = h(
            'table',
            { class: 'records', 'aria-label': 'Records' },
            h(
                'thead',
                null,
                h(
                    'tr',
                    null,
                    heads.map(([title, kind]) => h('th', { class: kind }, title)),
                ),
            ),
            this.#body,
        );
    }

    get size() {
        return this.#rows.size;
    }

    clear() {
        this.#rows.clear();
        fill(this.#body);
    }

    append(records) {
        this.#body.append(...this.#fresh(records).map(({ line }) => line));
    }

    /** Puts records at the top, and keeps no more than `most`. */
    prepend(records, most) {
        for (const { line } of this.#fresh(records)) this.#body.prepend(line);
        const inOrder = [...this.#rows].sort(
            ([, a], [, b]) => a.line.sectionRowIndex - b.line.sectionRowIndex,
        );
        for (const [key, row] of inOrder.slice(most)) {
            row.remove();
            this.#rows.delete(key);
        }
    }

    /** Shows keys and values in the form that is wanted now. */
    redraw() {
        for (const [key, old] of this.#rows) {
            const made = new RecordRow(this.#topic, old.record, this.#form());
            old.line.before(made.line);
            old.remove();
            this.#rows.set(key, made);
        }
    }

    #fresh(records) {
        const made = [];
        for (const record of records) {
            const key = `${record.partition}:${record.offset}`;
            if (this.#rows.has(key)) continue;
            made.push(new RecordRow(this.#topic, record, this.#form()));
            this.#rows.set(key, made.at(-1));
        }
        return made;
    }
}

class RecordRow {
    #topic;
    #form;
    #details = null;
    #toggle;

    constructor(topic, record, form) {
        this.#topic = topic;
        this.#form = form;
        this.record = record;
        this.#toggle = button(count(record.offset), () => this.#open(), {
            class: 'link',
            'aria-expanded': 'false',
            'aria-label': `Partition ${record.partition}, offset ${record.offset}`,
        });
        const open = (event) => {
            if (!event.target.closest('button') && !String(window.getSelection())) this.#open();
        };
        this.line = h(
            'tr',
            { onclick: open },
            h('td', { class: 'rank2 number' }, record.partition),
            h('th', { class: 'number', scope: 'row' }, this.#toggle),
            h('td', { class: 'rank2' }, time(record.timestamp)),
            h('td', { class: 'data key' }, preview(record.key, form.as, 80)),
            h('td', { class: 'data wide' }, preview(record.value, form.as, 300)),
        );
    }

    remove() {
        this.line.remove();
        this.#details?.remove();
    }

    #open() {
        if (this.#details) {
            this.#details.remove();
            this.#details = null;
        } else {
            this.#details = h(
                'tr',
                { class: 'details' },
                h('td', { colspan: heads.length }, details(this.#topic, this.record, this.#form)),
            );
            this.line.after(this.#details);
        }
        this.#toggle.setAttribute('aria-expanded', String(Boolean(this.#details)));
    }
}

/** The beginning of a key or value, on one line. */
function preview(content, form, most) {
    if (!content) return h('span', { class: 'none' }, 'null');
    const selected = form === 'auto' ? content.preview : undefined;
    const text = selected ?? content.data ?? textOf(content);
    if (form === 'hex' || text === undefined) {
        return [...raw(content).subarray(0, most / 3)]
            .map((byte) => byte.toString(16).padStart(2, '0'))
            .join(' ');
    }
    if (text === '') return h('span', { class: 'none' }, 'empty');
    const start = text.slice(0, most).replace(/[ \t\n]+/g, ' ');
    const isData = (selected ?? content.data) !== undefined || /^ ?[[{] ?["[{\d]/.test(start);
    return form === 'auto' && isData ? coloured(start) : start;
}

/** All of a record; of a long one the beginning, until the rest is asked for. */
function details(topic, record, form) {
    const holder = h('div', { class: 'record' });
    /** Does something with the whole record. */
    const whole = (action) => async () => {
        try {
            const path = ['topics', topic, 'records', record.partition, record.offset];
            const { keyFormat, valueFormat } = form;
            await action(isCut(record) ? await get(path, { keyFormat, valueFormat }) : record);
        } catch (error) {
            holder.prepend(failure(error));
        }
    };
    const again = (all) => {
        if (lacksBytes(all)) throw new Error('a record larger than 4 MiB cannot be produced again');
        return produce(topic, all);
    };
    return fill(
        holder,
        parts(topic, record, form, [
            produceButton(topic, 'Produce again', whole(again), { class: 'quiet' }),
            isCut(record) &&
                button(
                    'Load all bytes',
                    whole((all) => fill(holder, parts(topic, all, form))),
                    { class: 'quiet' },
                ),
        ]),
    );
}

/** Returns a link to the original of a dead letter, or false for any other record. */
function originalLink({ headers }) {
    const [topic, partition, offset] = ['topic', 'partition', 'offset'].map((name) => {
        const value = headers.findLast(({ key }) => key === `__dlq.errors.${name}`)?.value;
        return (value && textOf(value)) ?? '';
    });
    return (
        /^[\w.-]+:\d+:\d+$/.test(`${topic}:${partition}:${offset}`) &&
        h('a', { href: at('topics', topic, 'records', partition, offset) }, 'Original record')
    );
}

function parts(topic, record, form, actions) {
    return [
        h(
            'div',
            { class: 'tools' },
            h(
                'span',
                { class: 'hint' },
                `Partition ${record.partition}, offset ${record.offset}, ${time(record.timestamp)}`,
            ),
            h(
                'a',
                {
                    href:
                        at('topics', topic, 'records', record.partition, record.offset) +
                        decoding(form),
                },
                'Link to this record',
            ),
            originalLink(record),
            actions,
        ),
        part(topic, 'Key', record.key, form.as),
        part(topic, 'Value', record.value, form.as),
        record.headers.length > 0 &&
            h(
                'section',
                null,
                h('h2', null, 'Headers'),
                h(
                    'dl',
                    { class: 'headers' },
                    record.headers.map(({ key, value }) => [
                        h('dt', null, key),
                        h('dd', null, h('code', null, display(value, form.as))),
                    ]),
                ),
            ),
        record.omittedHeaders > 0 &&
            h('p', { class: 'hint' }, `Headers not shown: ${record.omittedHeaders}`),
    ];
}

/** The query that keeps the chosen formats in a link. */
function decoding({ keyFormat, valueFormat }) {
    const chosen = Object.entries({ keyFormat, valueFormat }).filter(([, one]) => one !== 'auto');
    return chosen.length ? `?${new URLSearchParams(chosen)}` : '';
}

function part(topic, name, content, form) {
    const text = display(content, form);
    const isTree =
        form === 'auto' && (content?.data !== undefined || /^[[{]/.test(text)) && isJSON(text);
    const subject = encodeURIComponent(`${topic}-${name.toLowerCase()}`);
    return h(
        'section',
        null,
        h(
            'h2',
            null,
            name,
            content && h('span', { class: 'hint' }, bytes(content.size)),
            content?.format && h('span', { class: 'badge' }, content.message ?? content.format),
            content?.schema !== undefined &&
                h(
                    'a',
                    { href: `${at('schema-ids', content.schema)}?subject=${subject}` },
                    `schema ${content.schema}`,
                ),
            content && copyButton(text),
        ),
        h(
            isTree ? 'div' : 'pre',
            {
                class: isTree ? 'code tree' : form === 'hex' ? 'code' : 'code trace',
                tabindex: 0,
                role: 'group',
                'aria-label': name,
            },
            isTree ? tree(text) : text,
        ),
    );
}

function display(content, form) {
    if (!content) return 'null';
    const text = content.data ?? textOf(content);
    if (form === 'hex' || text === undefined) return hex(content);
    return (form === 'auto' && json(text)) || text || unknown;
}

/** The page of one record, to which links lead. */
export async function oneRecord(page, topic) {
    const [keyFormat, valueFormat] = ['keyFormat', 'valueFormat'].map(
        (name) => page.query.get(name) ?? 'auto',
    );
    const record = await get(
        ['topics', topic, 'records', page.partition, page.offset],
        { keyFormat, valueFormat },
        page.signal,
    );
    const holder = h('div');
    const draw = () =>
        fill(holder, details(topic, record, { as: form.value, keyFormat, valueFormat }));
    const form = select(forms, page.query.get('as') ?? 'auto', {
        onchange: () => {
            page.setQuery({ as: form.value });
            draw();
        },
    });
    draw();
    const place = `from=offset&at=${record.offset}&partition=${record.partition}`;
    return h(
        'section',
        { class: 'panel' },
        h(
            'div',
            { class: 'tools search' },
            field('Show as', form),
            h('a', { href: `${at('topics', topic)}?${place}` }, 'Show records from this offset'),
        ),
        holder,
    );
}

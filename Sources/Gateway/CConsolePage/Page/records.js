import { h, fill, button, failure, field, loading, select } from './dom.js';
import { address, post } from './api.js';
import { exportRecords } from './export.js';
import { empty } from './layout.js';
import { produce, produceButton } from './produce.js';
import { RecordTable, forms } from './record.js';
import { count, counted, time } from './format.js';

const perSearch = 50;
/** Rows that are kept while a topic is followed. */
const mostFollowed = 500;
const starts = [
    ['newest', 'Newest first'],
    ['oldest', 'Oldest first'],
    ['offset', 'From offset'],
    ['time', 'From time'],
];
const decoders = [
    ['auto', 'Automatically'],
    ['raw', 'Not at all'],
    ['long', 'As long'],
    ['int', 'As int'],
    ['double', 'As double'],
    ['uuid', 'As UUID'],
];

/** Looks for records, and follows those that come. */
export function records(page, topic) {
    const search = new RecordSearch(page, topic);
    search.begin();
    page.produced = () => search.refresh();
    return search.element;
}

class RecordSearch {
    #page;
    #topic;
    #fields;
    #table;
    #status = h('p', { class: 'summary', role: 'status' });
    #result = h('div', { class: 'result' });
    #more = button('Load more', () => this.#load());
    #stop = button('Stop', () => {
        this.#turn += 1;
        this.#finish();
    });
    #live = button('Follow live', () => (this.#source ? this.#unfollow() : this.#follow()), {
        'aria-pressed': 'false',
    });
    /** What is still to be looked through, as the server told it. */
    #rest = [];
    #searched = 0;
    /** Counts searches: answers to an earlier one come too late. */
    #turn = 0;
    /** Open while the topic is followed. */
    #source = null;

    constructor(page, topic) {
        this.#page = page;
        this.#topic = topic;
        this.#fields = this.#makeFields();
        this.#table = new RecordTable(topic, () => ({
            as: this.#fields.form.value,
            ...this.#decoding,
        }));
        page.signal.addEventListener('abort', () => {
            this.#turn += 1;
            this.#unfollow();
        });
        const { from, offset, moment, partition, filter, form, keyFormat, valueFormat, shown } =
            this.#fields;
        this.element = h(
            'section',
            { class: 'listing' },
            h(
                'form',
                {
                    class: 'tools search',
                    onsubmit: (event) => {
                        event.preventDefault();
                        this.begin();
                    },
                },
                h('div', { class: 'field' }, field('Position', from), offset, moment),
                field('Partition', partition),
                h('div', { class: 'grow' }, field('Filter', filter)),
                h('button', { class: 'primary' }, 'Search'),
                this.#live,
            ),
            h(
                'div',
                { class: 'tools options' },
                field('Decode keys', keyFormat),
                field('Decode values', valueFormat),
                field('Show as', form),
                field('Preview fields', shown),
                button('Export', () => exportRecords(topic, this.#wanted), { class: 'quiet' }),
                this.#status,
                this.#stop,
            ),
            help(),
            this.#result,
            this.#more,
        );
    }

    /** The controls, as the address has them. */
    #makeFields() {
        const { query } = this.#page;
        const place = (name) => (query.get('from') === name ? query.get('at') : null);
        const moment =
            place('time') &&
            time(Number(place('time')))
                .slice(0, 19)
                .replace(' ', 'T');
        const redraw = () => {
            this.#page.setQuery({
                as: this.#fields.form.value === 'auto' ? '' : this.#fields.form.value,
            });
            this.#table.redraw();
        };
        const decoder = (name) =>
            select(decoders, query.get(name) ?? 'auto', { onchange: () => this.begin() });
        return {
            from: select(starts, query.get('from') ?? 'newest', { onchange: () => this.begin() }),
            offset: h('input', {
                type: 'number',
                min: 0,
                value: place('offset') ?? '',
                'aria-label': 'Offset',
                placeholder: 'offset',
            }),
            moment: h('input', {
                type: 'datetime-local',
                step: 1,
                value: moment ?? '',
                'aria-label': 'Time',
            }),
            partition: h('input', {
                type: 'number',
                min: 0,
                value: query.get('partition') ?? '',
                placeholder: 'all',
            }),
            filter: h('input', {
                type: 'search',
                'data-search': true,
                spellcheck: 'false',
                value: query.get('filter') ?? '',
                placeholder: 'dodo   key=42   .total>100   .items[0].sku=A7',
            }),
            form: select(forms, query.get('as') ?? 'auto', { onchange: redraw }),
            shown: h('input', {
                spellcheck: 'false',
                value: query.get('fields') ?? '',
                placeholder: 'id, customer.name',
                onchange: () => this.begin(),
            }),
            keyFormat: decoder('keyFormat'),
            valueFormat: decoder('valueFormat'),
        };
    }

    get #decoding() {
        const { keyFormat, valueFormat } = this.#fields;
        return { keyFormat: keyFormat.value, valueFormat: valueFormat.value };
    }

    /** Searches again, unless new records arrive by themselves. */
    refresh() {
        if (!this.#source) this.begin();
    }

    /** What is looked for, as the server wants it. */
    get #wanted() {
        const { from, offset, moment, partition, filter } = this.#fields;
        const anHourAgo = Date.now() - 3_600_000;
        const place = {
            offset: () => Number(offset.value || 0),
            time: () => (moment.value ? new Date(moment.value).getTime() : anHourAgo),
        }[from.value];
        return {
            ...this.#decoding,
            from: from.value,
            at: place?.() ?? null,
            filter: filter.value.trim(),
            fields: this.#fields.shown.value.trim(),
            partition: partition.value === '' ? null : Number(partition.value),
        };
    }

    /** Begins anew with what the controls say. */
    begin() {
        this.#unfollow();
        const wanted = this.#wanted;
        this.#fields.offset.hidden = wanted.from !== 'offset';
        this.#fields.moment.hidden = wanted.from !== 'time';
        const unless = (name, usual) => ({ [name]: wanted[name] === usual ? '' : wanted[name] });
        this.#page.setQuery({
            ...wanted,
            ...unless('from', 'newest'),
            ...unless('keyFormat', 'auto'),
            ...unless('valueFormat', 'auto'),
        });
        this.#table.clear();
        this.#rest = [];
        this.#searched = 0;
        fill(this.#result, loading('records'));
        this.#load();
    }

    /** Goes on until there are enough records, the end is reached, or it is stopped. */
    async #load() {
        const mine = ++this.#turn;
        const enough = this.#table.size + perSearch;
        this.#more.hidden = true;
        this.#stop.hidden = false;
        try {
            do {
                const body = {
                    ...this.#wanted,
                    rest: this.#rest,
                    limit: enough - this.#table.size,
                };
                const answer = await post(
                    ['topics', this.#topic, 'search'],
                    body,
                    this.#page.signal,
                );
                if (mine !== this.#turn) return;
                this.#take(answer);
            } while (this.#table.size < enough && this.#rest.length);
            this.#finish();
        } catch (error) {
            if (error.name === 'AbortError' || mine !== this.#turn) return;
            fill(
                this.#result,
                failure(error, () => this.begin()),
            );
            fill(this.#status);
            this.#stop.hidden = true;
        }
    }

    #take(answer) {
        this.#table.append(answer.rows);
        this.#rest = answer.rest;
        this.#searched += answer.searched;
        if (this.#table.size) fill(this.#result, this.#table.element);
        const found = counted(this.#table.size, 'record');
        const among = this.#wanted.filter && ` found in ${count(this.#searched)}`;
        fill(
            this.#status,
            found,
            among,
            answer.left > 0 && `, ${count(answer.left)} left to search`,
        );
    }

    #finish() {
        this.#stop.hidden = true;
        this.#more.hidden = !this.#rest.length;
        if (this.#table.size) return;
        fill(
            this.#result,
            h(
                'div',
                { class: 'state' },
                this.#wanted.filter
                    ? [
                          h('p', null, 'No matching records.'),
                          h('p', { class: 'hint' }, 'Try another position or a broader filter.'),
                      ]
                    : empty(
                          'topics',
                          'No records found.',
                          'Select Follow live to wait for new ones.',
                          produceButton(
                              this.#topic,
                              'Produce a record',
                              () => produce(this.#topic, null, () => this.refresh()),
                              { class: 'primary' },
                          ),
                      ),
            ),
        );
    }

    // Following

    #follow() {
        this.#turn += 1;
        this.#stop.hidden = true;
        this.#more.hidden = true;
        const { partition, filter, fields } = this.#wanted;
        const query = { partition, filter, fields, ...this.#decoding };
        const source = new EventSource(
            address(['topics', this.#topic, 'follow'], query),
        );
        this.#source = source;
        this.#setFollowing(true);
        this.#say('Connecting…');
        let skipped = 0;
        source.onopen = () => this.#say('Following: new records appear at the top');
        source.onmessage = ({ data }) => {
            const event = JSON.parse(data);
            this.#table.prepend(event.rows, mostFollowed);
            fill(this.#result, this.#table.element);
            skipped += event.skipped;
            if (skipped)
                this.#say(
                    `Following. ${count(skipped)} records arrived too fast to display. Add a filter to see fewer`,
                );
        };
        source.addEventListener('failed', ({ data }) => {
            const { error, remedy } = JSON.parse(data);
            this.#unfollow();
            fill(
                this.#result,
                failure({ message: error, remedy }, () => this.#follow()),
            );
        });
        source.onerror = () => {
            if (this.#source !== source) return;
            // The browser gives up if the request is rejected, as for an invalid filter, and does
            // not reveal the response. A search with the same parameters reports the reason.
            if (source.readyState === EventSource.CLOSED) this.begin();
            else this.#say('Connection lost. Reconnecting…');
        };
    }

    #say(text) {
        fill(this.#status, h('span', { class: 'live' }, text));
    }

    #setFollowing(isFollowing) {
        this.#live.textContent = isFollowing ? 'Stop following' : 'Follow live';
        this.#live.setAttribute('aria-pressed', String(isFollowing));
    }

    #unfollow() {
        if (!this.#source) return;
        this.#source.close();
        this.#source = null;
        this.#setFollowing(false);
        fill(this.#status, `${counted(this.#table.size, 'record')}, stopped following`);
    }
}

function help() {
    const examples = [
        ['dodo', 'the key, value or a header contains dodo (case-insensitive)'],
        ['key=42', 'the key is 42'],
        ['value:flew', 'the value contains flew'],
        ['header.source:web', 'the header named source contains web'],
        ['.order.id=7', 'the value is JSON, and order.id is 7'],
        ['.total>=99.5', 'compare with =, !=, <, <=, > or >=; works for numbers, dates and text'],
        ['.items[0].sku=A7', 'the first element; [-1] is the last, and .items.sku is any'],
        ['key.region=eu', 'a field of the key'],
        ['"two words"', 'quote a term that contains spaces'],
    ];
    return h(
        'details',
        { class: 'help' },
        h('summary', null, 'Filter syntax'),
        h(
            'dl',
            null,
            examples.map(([text, meaning]) => [
                h('dt', null, h('code', null, text)),
                h('dd', null, meaning),
            ]),
        ),
        h('p', { class: 'hint' }, 'A record must match all terms of the filter.'),
    );
}

import { h, fill, failure, field, loading, select } from './dom.js';
import { get, post } from './api.js';
import { change } from './change.js';
import { command, groupTool } from './commands.js';
import { debounced } from './list.js';
import { count, counted } from './format.js';

const targets = [
    ['earliest', 'Earliest'],
    ['latest', 'Latest'],
    ['time', 'Timestamp'],
    ['offset', 'Specific offset'],
    ['shift', 'Shift by (negative to rewind)'],
];
/** Partitions that a preview names. */
const mostShown = 100;

/** Sets where a group goes on reading, once it has been seen what that means. */
export async function reset(group, then) {
    const { topics } = await get(['groups', group.id, 'offsets'], { count: 1 });
    new OffsetReset(group, topics).open(then);
}

class OffsetReset {
    #group;
    #topics;
    #topic;
    #partition = h('input', { type: 'number', min: 0, placeholder: 'all' });
    #to = select(targets, 'earliest', { autofocus: true });
    #moment = h('input', { type: 'datetime-local', step: 1 });
    #number = h('input', { type: 'number', value: 0 });
    #preview = h('div', {
        class: 'preview',
        role: 'status',
        tabindex: 0,
        'aria-label': 'Planned changes',
    });
    #confirm;
    /** What was shown, and so what will be done. */
    #plan = [];
    /** Counts previews: answers to an earlier question come too late. */
    #turn = 0;

    constructor(group, topics) {
        this.#group = group;
        this.#topics = topics;
        this.#topic = h('input', {
            list: 'reset-topics',
            value: topics.length === 1 ? topics[0] : '',
            placeholder: 'all topics of the group',
            autocomplete: 'off',
        });
    }

    open(then) {
        const { id, members } = this.#group;
        const { dialog, confirm } = change({
            title: `Reset offsets of ${id}`,
            action: 'Reset offsets',
            isDangerous: true,
            then,
            done: `The offsets of ${id} were reset.`,
            fields: [
                members > 0 &&
                    h(
                        'p',
                        { class: 'badge warn' },
                        `The group has ${counted(members, 'member')}: stop them first.`,
                    ),
                this.#group.type === 'Share' &&
                    h('p', null, 'Finished records from the new offset on are delivered again.'),
                h(
                    'datalist',
                    { id: 'reset-topics' },
                    this.#topics.map((name) => h('option', { value: name })),
                ),
                h(
                    'div',
                    { class: 'fields' },
                    field('Topic', this.#topic),
                    field('Partition', this.#partition),
                ),
                h(
                    'div',
                    { class: 'fields' },
                    field('Reset to', this.#to),
                    field('Time', this.#moment),
                    field('Number', this.#number),
                ),
                this.#preview,
            ],
            command: () => this.#command(),
            submit: () =>
                post(['groups', id, 'offsets'], {
                    offsets: this.#plan.map(({ topic, partition, offset }) => ({
                        topic,
                        partition,
                        offset,
                    })),
                }),
        });
        this.#confirm = confirm;
        const look = debounced(() => this.#look());
        dialog.addEventListener('input', () => {
            this.#turn++;
            confirm.disabled = true;
            look();
        });
        this.#look();
    }

    get #place() {
        return this.#to.value === 'time'
            ? new Date(this.#moment.value).getTime()
            : Number(this.#number.value);
    }

    /** Asks what would change. */
    async #look() {
        const mine = ++this.#turn;
        const to = this.#to.value;
        this.#moment.parentNode.hidden = to !== 'time';
        this.#number.parentNode.hidden = to !== 'offset' && to !== 'shift';
        this.#confirm.disabled = true;
        if (Number.isNaN(this.#place)) {
            fill(this.#preview, h('p', { class: 'hint' }, 'Choose a time to see the preview.'));
            return;
        }
        fill(this.#preview, loading('the preview'));
        const partition =
            this.#topic.value && this.#partition.value ? Number(this.#partition.value) : null;
        try {
            const body = { topic: this.#topic.value || null, partition, to, at: this.#place };
            const { rows } = await post(['groups', this.#group.id, 'plan'], body);
            if (mine !== this.#turn) return;
            this.#plan = rows;
            this.#confirm.disabled = this.#group.members > 0 || !rows.length;
            fill(this.#preview, planTable(rows));
        } catch (error) {
            if (mine === this.#turn) fill(this.#preview, failure(error));
        }
    }

    #command() {
        const isStreams = this.#group.type === 'Streams';
        const [one, all] = isStreams
            ? ['--input-topic', '--all-input-topics']
            : ['--topic', '--all-topics'];
        const topic = this.#topic.value + (this.#partition.value && `:${this.#partition.value}`);
        const place = this.#place;
        const target = {
            earliest: ['--to-earliest'],
            latest: ['--to-latest'],
            offset: ['--to-offset', place],
            shift: ['--shift-by', place],
            time: ['--to-datetime', Number.isNaN(place) ? 'TIME' : new Date(place).toISOString()],
        };
        return command(
            groupTool(this.#group),
            '--reset-offsets',
            '--group',
            this.#group.id,
            this.#topic.value ? [one, topic] : [all],
            target[this.#to.value],
            '--execute',
        );
    }
}

/** Planned changes; of many partitions the first ones, and all of them in numbers. */
function planTable(plan) {
    const changed = plan.filter((row) => row.committed !== row.offset).length;
    const lag = plan.reduce((sum, row) => sum + row.lag, 0);
    const heads = ['Partition', 'Current offset', 'New offset', 'New lag'];
    const line = (row) =>
        h(
            'tr',
            { class: row.committed === row.offset ? 'same' : null },
            h('th', { scope: 'row' }, `${row.topic} ${row.partition}`),
            [row.committed, row.offset, row.lag].map((number) =>
                h('td', { class: 'number' }, count(number)),
            ),
        );
    return [
        h(
            'p',
            null,
            `${changed} of ${counted(plan.length, 'partition')} would change, `,
            `for a total lag of ${counted(lag, 'record')}.`,
        ),
        h(
            'table',
            { 'aria-label': 'Preview' },
            h(
                'thead',
                null,
                h(
                    'tr',
                    null,
                    heads.map((title, index) => h('th', { class: index ? 'number' : null }, title)),
                ),
            ),
            h('tbody', null, plan.slice(0, mostShown).map(line)),
        ),
        plan.length > mostShown &&
            h('p', { class: 'hint' }, `And ${count(plan.length - mostShown)} more partitions.`),
    ];
}

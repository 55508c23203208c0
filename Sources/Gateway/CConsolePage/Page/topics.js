import { h, fill, field, prose, select, sentence } from './dom.js';
import { get, post } from './api.js';
import { list } from './list.js';
import { change, changeButton } from './change.js';
import { command } from './commands.js';
import { empty } from './layout.js';
import { kinds as linkKinds } from './links.js';
import { kinds as tableKinds } from './tables.js';
import { fromUnits } from './units.js';
import { at, go } from './router.js';
import { count, counted, rate, sizes } from './format.js';

/** All topics, with what matters at a glance. */
export async function topics(page) {
    page.title('Topics');
    const internal = h('input', {
        type: 'checkbox',
        checked: page.query.get('internal') === 'true',
        onchange: () => {
            page.setQuery({ internal: internal.checked ? 'true' : '' });
            table.refresh();
        },
    });
    const hidden = h('span', { class: 'hint' });
    const table = list(page, {
        name: 'topics',
        sort: 'name',
        every: 5000,
        async load(query, signal) {
            const wanted = { ...query, internal: internal.checked || '' };
            const result = await get(['topics'], wanted, signal);
            fill(hidden, result.internal > 0 && `(${count(result.internal)})`);
            return result;
        },
        columns: [
            {
                title: 'Topic',
                sort: 'name',
                wide: true,
                cell: (row) => [h('a', { href: at('topics', row.name) }, row.name), ...health(row)],
            },
            {
                title: 'Partitions',
                sort: 'partitions',
                number: true,
                rank: 2,
                cell: (row) => count(row.partitions),
            },
            { title: 'Replicas', number: true, rank: 3, cell: (row) => count(row.replicas) },
            {
                title: 'Records',
                sort: 'records',
                number: true,
                rank: 2,
                cell: (row) => count(row.records),
            },
            { title: 'Size', sort: 'bytes', number: true, cell: sizes },
            { title: 'Write rate', sort: 'rate', number: true, cell: (row) => rate(row.rate) },
        ],
        empty: () =>
            empty(
                'topics',
                'No topics that you are authorized to describe.',
                'A topic holds the records that producers write and consumers read.',
                changeButton('Create a topic', create, { class: 'primary' }),
            ),
        tools: [h('label', { class: 'check' }, internal, 'Internal topics', hidden)],
    });
    page.show(
        h(
            'div',
            { class: 'head' },
            h('h1', null, 'Topics'),
            changeButton('Create a topic', create, { class: 'primary' }),
        ),
        table.element,
    );
}

/** The badge of a link's or a table's topic. It has the state unless that is the normal one. */
function role(name, state, kinds) {
    const kind = kinds[state] ?? '';
    return kind === 'good'
        ? h('span', { class: 'badge' }, name)
        : h('span', { class: `badge ${kind}` }, `${name}: ${state}`);
}

/** What is special about a topic, or wrong with its partitions, as badges. */
export function health(row) {
    return [
        row.isInternal && h('span', { class: 'badge' }, 'internal'),
        row.damaged > 0 && h('span', { class: 'badge bad' }, 'damaged'),
        row.differing > 0 && h('span', { class: 'badge bad' }, 'replicas differ'),
        row.link && role('linked', row.link.state, linkKinds),
        row.table && role('table', row.table.state, tableKinds),
        row.problem && h('span', { class: 'badge warn', title: row.problem }, 'offsets unknown'),
        row.withoutLeader > 0 &&
            h(
                'span',
                { class: 'badge bad' },
                `${counted(row.withoutLeader, 'partition')} without a leader`,
            ),
        row.underReplicated > 0 &&
            h('span', { class: 'badge warn' }, `${count(row.underReplicated)} under-replicated`),
    ].filter(Boolean);
}

export function create() {
    const name = h('input', {
        required: true,
        maxlength: 249,
        pattern: '[A-Za-z0-9._\\-]+',
        autocomplete: 'off',
        autofocus: true,
    });
    const partitions = h('input', { type: 'number', min: 1, placeholder: 'default' });
    const replicas = h('input', { type: 'number', min: 1, placeholder: 'default' });
    const configs = h('textarea', {
        rows: 3,
        placeholder: 'retention.ms=86400000',
        spellcheck: 'false',
    });
    const settings = () =>
        Object.fromEntries(
            Object.entries(parse(configs.value)).map(([key, value]) => [key, fromUnits(key, value)]),
        );
    change({
        title: 'Create a topic',
        action: 'Create',
        done: () => `Topic ${name.value} was created.`,
        fields: [
            field('Name', name, 'Letters, digits, dots, underscores and hyphens.'),
            h(
                'div',
                { class: 'fields' },
                field('Partitions', partitions),
                field('Replication factor', replicas),
            ),
            field('Configuration', configs, 'One key=value per line. Units such as 7d or 1GiB work.'),
            keyChoice(configs),
        ],
        command: () =>
            command(
                'topics',
                '--create',
                '--topic',
                name.value || 'NAME',
                partitions.value ? ['--partitions', partitions.value] : [],
                replicas.value ? ['--replication-factor', replicas.value] : [],
                Object.entries(settings()).flatMap(([key, value]) => [
                    '--config',
                    `${key}=${value}`,
                ]),
            ),
        submit: () =>
            post(['topics'], {
                name: name.value,
                partitions: partitions.value ? Number(partitions.value) : null,
                replicationFactor: replicas.value ? Number(replicas.value) : null,
                configs: settings(),
            }),
        then: () => go(at('topics', name.value)),
    });
}

/** `key=value` lines as an object. */
export function parse(text) {
    const lines = text.split('\n').filter((line) => line.trim() && !line.startsWith('#'));
    return Object.fromEntries(
        lines.map((line) => [line.split('=')[0].trim(), line.slice(line.indexOf('=') + 1).trim()]),
    );
}

/** Keys of topics with what they mean; the one that is chosen gets a line of its own. */
function keyChoice(configs) {
    const meaning = h('p', { class: 'hint', role: 'status' });
    const known = new Map();
    const keys = select([['', 'Choose a key']], '', {
        onchange: () => {
            const row = known.get(keys.value);
            fill(meaning, row && prose(row.documentation));
            if (row)
                configs.value =
                    `${configs.value.trimEnd()}\n${row.name}=${row.default ?? ''}`.trimStart();
        },
    });
    get(['topic-keys']).then(
        ({ rows }) => {
            for (const row of rows) {
                known.set(row.name, row);
                keys.append(h('option', { value: row.name }, row.name));
            }
        },
        (error) => fill(meaning, sentence(error.message)),
    );
    return h('div', null, field('Add a key', keys), meaning);
}

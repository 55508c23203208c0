import { h, fill, field, sentence } from './dom.js';
import { get, post, remove } from './api.js';
import { list } from './list.js';
import { change, changeButton } from './change.js';
import { command } from './commands.js';
import { configs } from './configs.js';
import { rules } from './access.js';
import { consumers } from './consumers.js';
import { traffic } from './traffic.js';
import { records } from './records.js';
import { oneRecord } from './record.js';
import { produce, produceButton, setCopy } from './produce.js';
import { health } from './topics.js';
import { tabs } from './tabs.js';
import { at, go } from './router.js';
import { count, counted, rate, sizes } from './format.js';

/** One topic: its records, charts, partitions, consumers, configuration and ACLs. */
export async function topic(page) {
    const { name, part = 'records' } = page;
    page.title(name);
    const facts = h('p', { class: 'facts' });
    const subjects = h('span', { class: 'facts', hidden: true });
    get(['topics', name, 'subjects'], {}, page.signal).then(
        ({ key, value }) => {
            const link = (title, row) => row && h('a', { href: at('schemas', row.subject) }, title);
            fill(subjects, link('Key schema', key), link('Value schema', value));
            subjects.hidden = !key && !value;
        },
        // The links are a convenience; the Schemas page reports why the registry is unavailable.
        () => {},
    );
    const show = (found) =>
        facts.replaceChildren(
            ...[
                counted(found.partitions, 'partition') +
                    `, ${counted(found.replicas, 'replica')} each`,
                `${count(found.records)} records`,
                sizes(found),
                found.rate !== null && `${rate(found.rate)} written`,
            ]
                .filter(Boolean)
                .map((text) => h('span', null, text)),
            ...health(found),
            subjects,
        );
    const found = await get(['topics', name], {}, page.signal);
    const notes = h('div', { class: 'notes' }, explanations(found));
    setCopy(name, Boolean(found.link));
    show(found);
    page.every(5000, async () => {
        try {
            const now = await get(['topics', name], {}, page.signal);
            show(now);
            const next = h('div', { class: 'notes' }, explanations(now));
            if (!next.isEqualNode(notes)) fill(notes, [...next.childNodes]);
            const isBusy = document.querySelector('dialog[open]');
            if (!isBusy && Boolean(now.link) !== Boolean(found.link)) page.again();
        } catch {
            /* The next look tells. */
        }
    });
    const parts = {
        records: () => (page.offset === undefined ? records(page, name) : oneRecord(page, name)),
        partitions: () => partitions(page, found),
        charts: () => traffic(page, { topic: name }),
        consumers: () => consumers(page, name),
        acls: () => rules(page, name).element,
        config: () => configs(page, 'topics', name),
    };
    if (!parts[part])
        throw Object.assign(new Error(`A topic has no page named '${part}'`), { status: 404 });
    page.show(
        h(
            'div',
            { class: 'head' },
            h(
                'div',
                null,
                h('p', { class: 'trail' }, h('a', { href: at('topics') }, 'Topics')),
                h('h1', null, name),
                facts,
            ),
            h(
                'div',
                { class: 'actions' },
                produceButton(
                    name,
                    'Produce a record',
                    () => produce(name, null, () => page.produced?.()),
                    { class: 'primary' },
                ),
                changeButton('Delete records', () => truncate(found)),
                changeButton('Delete topic', () => drop(name), { class: 'danger' }),
            ),
        ),
        notes,
        tabs('Topic', part, [
            ['records', 'Records', at('topics', name)],
            ['charts', 'Charts', at('topics', name, 'charts')],
            ['partitions', 'Partitions', at('topics', name, 'partitions')],
            ['consumers', 'Consumers', at('topics', name, 'consumers')],
            ['config', 'Configuration', at('topics', name, 'config')],
            ['acls', 'ACLs', at('topics', name, 'acls')],
        ]),
        await parts[part](),
    );
}

/** Explains a topic's damage, link and table, and links to the pages with the details. */
function explanations({ damaged, differing, link, table, unchecked }) {
    const note = (text, section, title, kind) =>
        h('p', { class: kind }, text, ' See ', h('a', { href: at(section) }, title), '.');
    const damage = `A replica of ${counted(damaged, 'partition')} is damaged, so records may be unreadable.`;
    const difference = `The replicas of ${counted(differing, 'partition')} have different records.`;
    const copy = `The link ${link?.name} copies this topic, so it is read-only until it is promoted.`;
    const rows = `Its records are written to ${table?.name ? `the table ${table.name}` : 'a table'}.`;
    return [
        damaged > 0 && note(damage, 'brokers', 'Brokers', 'hint failed'),
        differing > 0 && note(difference, 'brokers', 'Brokers', 'hint failed'),
        link && note(copy, 'links', 'Links', 'hint'),
        table && note(rows, 'tables', 'Tables', 'hint'),
        unchecked.map((text) => h('p', { class: 'hint' }, sentence(`Not checked: ${text}`))),
    ];
}

function partitions(page, found) {
    const { name } = found;
    const table = list(page, {
        name: 'partitions',
        sort: 'partition',
        every: 5000,
        search: false,
        load: (query, signal) => get(['topics', name, 'partitions'], query, signal),
        columns: [
            {
                title: 'Partition',
                sort: 'partition',
                cell: (row) =>
                    h(
                        'a',
                        { href: `${at('topics', name)}?partition=${row.partition}` },
                        row.partition,
                    ),
            },
            {
                title: 'Leader',
                sort: 'leader',
                number: true,
                cell: (row) => row.leader ?? h('span', { class: 'badge bad' }, 'none'),
            },
            { title: 'Replicas', number: true, rank: 2, cell: (row) => replicas(row) },
            {
                title: 'Offsets',
                rank: 2,
                number: true,
                cell: (row) =>
                    row.end === null ? '–' : `${count(row.start)} to ${count(row.end)}`,
            },
            {
                title: 'Records',
                sort: 'records',
                number: true,
                rank: 3,
                cell: (row) => count(row.records),
            },
            { title: 'Size', sort: 'bytes', number: true, cell: sizes },
            {
                title: 'Write rate',
                sort: 'rate',
                number: true,
                rank: 2,
                cell: (row) => rate(row.rate),
            },
            {
                title: 'Actions',
                number: true,
                cell: (row) =>
                    changeButton('Reassign', () => move(name, row), {
                        class: 'quiet',
                        'aria-label': `Reassign partition ${row.partition}`,
                    }),
            },
        ],
        empty: () => h('p', null, 'The topic has no partitions.'),
        tools: [
            changeButton('Add partitions', () => grow(found, table)),
            changeButton('Elect preferred leaders', () => elect(found, table)),
        ],
    });
    return table.element;
}

/** Brokers of a partition; those that lag are marked. */
function replicas(row) {
    return row.replicas.map((id) =>
        row.inSync.includes(id)
            ? `${id} `
            : h('span', { class: 'badge warn' }, `${id} out of sync`),
    );
}

function grow({ name, partitions: present }, table) {
    const wanted = h('input', {
        type: 'number',
        min: present + 1,
        value: present + 1,
        required: true,
        autofocus: true,
    });
    change({
        title: `Add partitions to ${name}`,
        action: 'Add',
        done: `Partitions were added to ${name}.`,
        then: table.refresh,
        fields: [
            field(
                'Total partitions',
                wanted,
                `Currently ${present}. Partitions cannot be removed, and adding some changes which partition a key maps to.`,
            ),
        ],
        command: () => command('topics', '--alter', '--topic', name, '--partitions', wanted.value),
        submit: () => post(['topics', name, 'partitions'], { count: Number(wanted.value) }),
    });
}

function elect({ name, partitions: present }, table) {
    const partitions = [...Array(present).keys()].map((partition) => ({ topic: name, partition }));
    change({
        title: `Elect preferred leaders of ${name}`,
        action: 'Elect',
        done: 'The preferred leaders were elected.',
        then: table.refresh,
        fields: [
            h(
                'p',
                null,
                'The first replica of each partition becomes its leader if it is in sync.',
            ),
        ],
        command: () =>
            `echo '${JSON.stringify({ partitions })}' > partitions.json\n` +
            command(
                'leader-election',
                '--election-type',
                'preferred',
                '--path-to-json-file',
                'partitions.json',
            ),
        submit: () => post(['elections'], { topic: name }),
    });
}

/** The plan that `reassign-partitions` reads. */
export const plan = (topic, partition, replicas) =>
    JSON.stringify({ version: 1, partitions: [{ topic, partition, replicas }] });

function move(name, row) {
    const wanted = h('input', {
        value: row.replicas.join(', '),
        required: true,
        pattern: '\\s*\\d+\\s*(,\\s*\\d+\\s*)*',
        autofocus: true,
    });
    const ids = () =>
        wanted.value
            .split(',')
            .map((id) => id.trim())
            .filter(Boolean)
            .map(Number);
    change({
        title: `Reassign partition ${row.partition} of ${name}`,
        action: 'Reassign',
        done: 'The reassignment has started. The Brokers page shows its progress.',
        fields: [
            field(
                'Brokers',
                wanted,
                'Broker IDs of the new replicas, with the preferred leader first.',
            ),
        ],
        command: () =>
            `echo '${plan(name, row.partition, ids())}' > plan.json\n` +
            command('reassign-partitions', '--reassignment-json-file', 'plan.json', '--execute'),
        submit: () =>
            post(['reassignments'], { topic: name, partition: row.partition, replicas: ids() }),
    });
}

function truncate({ name, partitions: present }) {
    const partition = h('input', {
        type: 'number',
        min: 0,
        max: present - 1,
        placeholder: 'all',
        autofocus: true,
    });
    const before = h('input', { type: 'number', min: 0, placeholder: 'all' });
    const chosen = () => (partition.value ? [Number(partition.value)] : [...Array(present).keys()]);
    change({
        title: `Delete records of ${name}`,
        action: 'Delete records',
        isDangerous: true,
        done: 'The records were deleted.',
        then: () => go(at('topics', name)),
        fields: [
            h('p', null, 'This cannot be undone. The topic and its configuration are kept.'),
            h(
                'div',
                { class: 'fields' },
                field('Partition', partition),
                field('Before offset', before),
            ),
        ],
        command: () => {
            const partitions = chosen().map((number) => ({
                topic: name,
                partition: number,
                offset: before.value ? Number(before.value) : -1,
            }));
            return (
                `echo '${JSON.stringify({ version: 1, partitions })}' > offsets.json\n` +
                command('delete-records', '--offset-json-file', 'offsets.json')
            );
        },
        submit: () =>
            post(['topics', name, 'truncate'], {
                partition: partition.value ? Number(partition.value) : null,
                before: before.value ? Number(before.value) : null,
            }),
    });
}

function drop(name) {
    const typed = h('input', { autocomplete: 'off', autofocus: true });
    const { confirm } = change({
        title: `Delete topic ${name}`,
        action: 'Delete topic',
        isDangerous: true,
        done: `Topic ${name} was deleted.`,
        then: () => go(at('topics')),
        fields: [
            h('p', null, 'This deletes the topic and all its records, and cannot be undone.'),
            field('Type the topic name to confirm', typed),
        ],
        command: () => command('topics', '--delete', '--topic', name),
        submit: () => remove(['topics', name]),
    });
    const check = () => {
        confirm.disabled = typed.value !== name;
    };
    typed.addEventListener('input', check);
    check();
}

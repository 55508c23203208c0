import { h, fill, field, prose } from './dom.js';
import { get, post } from './api.js';
import { change, changeButton } from './change.js';
import { command, setting } from './commands.js';
import { fromUnits, inUnits, unitExamples } from './units.js';
import { count } from './format.js';

/** How `martlet configs` names what has configs. */
const entities = {
    topics: (name) => ['--entity-type', 'topics', '--entity-name', name],
    groups: (name) => ['--entity-type', 'groups', '--entity-name', name],
    brokers: (name) => [
        '--entity-type',
        'brokers',
        ...(name === 'default' ? ['--entity-default'] : ['--entity-name', name]),
    ],
};

/** All keys of a topic, broker or group: value, where it comes from, and what it means. */
export async function configs(page, kind, name) {
    let { rows } = await get(['configs', kind, name], {}, page.signal);
    const search = h('input', {
        type: 'search',
        'data-search': true,
        placeholder: 'Search keys and descriptions',
        'aria-label': 'Search keys and descriptions',
        value: page.query.get('search') ?? '',
        oninput: show,
    });
    const own = h('input', {
        type: 'checkbox',
        checked: page.query.get('own') === 'true',
        onchange: show,
    });
    const summary = h('p', { class: 'summary', role: 'status' });
    const body = h('tbody');

    function show() {
        page.setQuery({ search: search.value, own: own.checked ? 'true' : '' });
        const wanted = search.value.trim().toLowerCase();
        const found = rows.filter(
            (row) =>
                (!own.checked || row.isOwn) &&
                (row.name.includes(wanted) ||
                    (row.documentation ?? '').toLowerCase().includes(wanted)),
        );
        found.sort((a, b) => b.isOwn - a.isOwn);
        fill(
            body,
            found.length
                ? found.map(line)
                : h(
                      'tr',
                      null,
                      h(
                          'td',
                          { colspan: 3, class: 'state' },
                          !rows.length
                              ? 'Nothing is set here. Set a default with martlet configs --entity-default, or open a broker to change its own keys.'
                              : own.checked
                                ? 'No overrides: all values are inherited.'
                                : 'No matching keys.',
                      ),
                  ),
        );
        fill(summary, `${count(found.length)} of ${count(rows.length)} keys`);
    }

    function line(row) {
        const readable = inUnits(row.name, row.value);
        return h(
            'tr',
            { class: row.isOwn && 'overridden' },
            h(
                'th',
                { scope: 'row' },
                h('code', null, row.name),
                h('p', { class: 'hint' }, prose(row.documentation)),
            ),
            h(
                'td',
                { class: 'value' },
                row.isSensitive
                    ? 'hidden'
                    : [
                          readable && h('strong', null, `${readable} `),
                          h(
                              'code',
                              { class: readable && 'hint' },
                              row.value === '' ? '(empty)' : (row.value ?? '–'),
                          ),
                      ],
                h(
                    'p',
                    { class: 'hint' },
                    row.isOwn
                        ? h('span', { class: 'badge own' }, `set for ${row.source}`)
                        : row.source,
                ),
            ),
            h(
                'td',
                null,
                !row.isReadOnly &&
                    changeButton('Change', () => edit(row), {
                        class: 'quiet',
                        'aria-label': `Change ${row.name}`,
                    }),
            ),
        );
    }

    async function refresh() {
        ({ rows } = await get(['configs', kind, name], {}, page.signal));
        show();
    }

    function edit(row) {
        const value = h('input', {
            value: row.value ?? '',
            type: row.isSensitive ? 'password' : 'text',
            autocomplete: 'off',
            spellcheck: 'false',
            autofocus: true,
        });
        const wanted = () => fromUnits(row.name, value.value);
        const meaning = h('p', { class: 'hint', role: 'status' });
        const explain = () => {
            const readable = inUnits(row.name, wanted());
            fill(meaning, readable && `${wanted()} is ${readable}. `, unitExamples(row.name));
        };
        value.addEventListener('input', explain);
        explain();
        const reset = h('input', {
            type: 'checkbox',
            onchange: () => {
                value.disabled = reset.checked;
            },
        });
        const rules = [
            row.type,
            row.valid && `valid: ${row.valid}`,
            row.default !== null &&
                row.default !== undefined &&
                `default: ${row.default || '(empty)'}`,
        ]
            .filter(Boolean)
            .join(', ');
        change({
            title: `Change ${row.name}`,
            action: 'Save',
            done: `${row.name} was changed.`,
            then: refresh,
            fields: [
                h('p', null, prose(row.documentation)),
                field('Value', value, rules),
                unitExamples(row.name) && meaning,
                row.isOwn &&
                    h(
                        'label',
                        { class: 'check' },
                        reset,
                        row.inherited === null || row.isSensitive
                            ? 'Remove the override and inherit'
                            : `Remove the override and inherit ${row.inherited || '(empty)'}`,
                    ),
            ],
            command: () =>
                command(
                    'configs',
                    '--alter',
                    entities[kind](name),
                    reset.checked
                        ? ['--delete-config', row.name]
                        : [
                              '--add-config',
                              setting(row.name, row.isSensitive ? 'SECRET' : wanted()),
                          ],
                ),
            submit: () =>
                post(
                    ['configs', kind, name],
                    reset.checked ? { reset: [row.name] } : { set: { [row.name]: wanted() } },
                ),
        });
    }

    show();
    return h(
        'section',
        { class: 'listing' },
        h(
            'div',
            { class: 'tools' },
            search,
            h('label', { class: 'check' }, own, 'Overrides only'),
            summary,
        ),
        h(
            'div',
            { class: 'result' },
            h(
                'table',
                { class: 'configs', 'aria-label': 'Configuration' },
                h(
                    'thead',
                    null,
                    h(
                        'tr',
                        null,
                        h('th', null, 'Key'),
                        h('th', null, 'Value'),
                        h('th', null, 'Actions'),
                    ),
                ),
                body,
            ),
        ),
    );
}

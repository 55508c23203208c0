import { h, field, select } from './dom.js';
import { get, post } from './api.js';
import { list } from './list.js';
import { change, changeButton } from './change.js';
import { command } from './commands.js';
import { empty } from './layout.js';
import { tabs } from './tabs.js';
import { at } from './router.js';
import { count } from './format.js';

const resources = [
    'topic',
    'group',
    'cluster',
    'transactional-id',
    'delegation-token',
    'user-principal',
].map((name) => [name, name]);
const operations = [
    'Read',
    'Write',
    'Describe',
    'All',
    'Create',
    'Delete',
    'Alter',
    'DescribeConfigs',
    'AlterConfigs',
    'IdempotentWrite',
    'ClusterAction',
    'CreateTokens',
    'DescribeTokens',
    'TwoPhaseCommit',
].map((name) => [name, name]);
const mechanisms = ['SCRAM-SHA-512', 'SCRAM-SHA-256'].map((name) => [name, name]);

/** Who may do what, and who can log in with a password that the cluster keeps. */
export async function access(page) {
    const { part = 'rules' } = page;
    page.title('Access');
    const view = { rules, users }[part];
    if (!view)
        throw Object.assign(new Error(`Access has no page named '${part}'`), { status: 404 });
    const { action, element } = view(page);
    page.show(
        h('div', { class: 'head' }, h('h1', null, 'Access'), action),
        tabs('Access', part, [
            ['rules', 'ACLs', at('access')],
            ['users', 'Users', at('access', 'users')],
        ]),
        element,
    );
}

/** The ACLs of the cluster, or those that apply to one topic. */
export function rules(page, topic) {
    const add = (kind) => changeButton('Add an ACL', () => addRule(table, topic), { class: kind });
    const table = list(page, {
        name: 'ACLs',
        sort: 'principal',
        load: (query, signal) => get(['acls'], { ...query, topic }, signal),
        columns: [
            { title: 'Principal', sort: 'principal', cell: (row) => row.principal },
            {
                title: 'Operation',
                cell: (row) => [
                    h(
                        'span',
                        { class: `badge ${row.permission === 'deny' ? 'bad' : 'good'}` },
                        row.permission,
                    ),
                    ` ${row.operation}`,
                ],
            },
            {
                title: 'Resource',
                sort: 'name',
                wide: true,
                cell: (row) =>
                    `${row.resource} ${row.name}${row.pattern === 'prefixed' ? '…' : ''}`,
            },
            { title: 'Host', rank: 2, cell: (row) => (row.host === '*' ? 'any host' : row.host) },
            {
                title: 'Actions',
                number: true,
                cell: (row) =>
                    changeButton('Delete', () => removeRule(row, table), {
                        class: 'quiet',
                        'aria-label': `Delete the ACL of ${row.principal} on ${row.name}`,
                    }),
            },
        ],
        empty: () =>
            empty(
                'access',
                topic ? 'No ACL applies to this topic.' : 'No ACLs.',
                'Unless allow.everyone.if.no.acl.found is set, only super users have access. Add an ACL to allow others.',
            ),
        tools: topic && [add()],
    });
    return { element: table.element, action: add('primary') };
}

/** The words of `martlet acls` for a rule. */
function words(rule) {
    const kind = rule.permission === 'deny' ? 'deny' : 'allow';
    return [
        `--${kind}-principal`,
        rule.principal || 'User:NAME',
        `--${kind}-host`,
        rule.host || '*',
        '--operation',
        rule.operation,
        ...(rule.resource === 'cluster'
            ? ['--cluster']
            : [`--${rule.resource}`, rule.name || 'NAME', '--resource-pattern-type', rule.pattern]),
    ];
}

function addRule(table, topic) {
    const principal = h('input', {
        required: true,
        placeholder: 'User:alice',
        pattern: '[^:]+:.+',
        autofocus: true,
    });
    const permission = select(
        [
            ['allow', 'allow'],
            ['deny', 'deny'],
        ],
        'allow',
    );
    const operation = select(operations, 'Read');
    const resource = select(resources, 'topic', {
        onchange: () => {
            name.disabled = resource.value === 'cluster';
        },
    });
    const name = h('input', { required: true, placeholder: '* for all', value: topic });
    const pattern = select(
        [
            ['literal', 'Literal'],
            ['prefixed', 'Prefixed'],
        ],
        'literal',
    );
    const host = h('input', { placeholder: 'any host' });
    const rule = () => ({
        principal: principal.value,
        permission: permission.value,
        operation: operation.value,
        resource: resource.value,
        name: resource.value === 'cluster' ? 'kafka-cluster' : name.value,
        pattern: resource.value === 'cluster' ? 'literal' : pattern.value,
        host: host.value || '*',
    });
    change({
        title: 'Add an ACL',
        action: 'Add',
        done: 'The ACL was added.',
        then: table.refresh,
        fields: [
            h(
                'div',
                { class: 'fields' },
                field('Principal', principal, 'User:* matches all users.'),
                field('Host', host),
            ),
            h(
                'div',
                { class: 'fields' },
                field('Permission', permission),
                field('Operation', operation),
            ),
            h(
                'div',
                { class: 'fields' },
                field('Resource', resource),
                field('Name', name),
                field('Pattern type', pattern),
            ),
        ],
        command: () => command('acls', '--add', words(rule())),
        submit: () => post(['acls'], rule()),
    });
}

function removeRule(row, table) {
    change({
        title: 'Delete an ACL',
        action: 'Delete',
        isDangerous: true,
        done: 'The ACL was deleted.',
        then: table.refresh,
        fields: [
            h(
                'p',
                null,
                `${row.principal}: ${row.permission} ${row.operation} on `,
                `${row.resource} ${row.name}.`,
            ),
        ],
        command: () => command('acls', '--remove', '--force', words(row)),
        submit: () => post(['acls', 'delete'], row),
    });
}

function users(page) {
    const table = list(page, {
        name: 'users',
        sort: 'name',
        load: (query, signal) => get(['users'], query, signal),
        columns: [
            { title: 'User', sort: 'name', wide: true, cell: (row) => row.name },
            {
                title: 'SCRAM credentials',
                cell: (row) =>
                    row.mechanisms.map(({ name, iterations }) =>
                        h(
                            'span',
                            { class: 'badge', title: `${count(iterations)} iterations` },
                            name,
                        ),
                    ),
            },
            {
                title: 'Actions',
                number: true,
                cell: (row) => [
                    changeButton('New password', () => setPassword(table, row.name), {
                        class: 'quiet',
                        'aria-label': `New password for ${row.name}`,
                    }),
                    row.mechanisms.map(({ name }) =>
                        changeButton(
                            `Delete ${name.slice(-7)}`,
                            () => removeUser(table, row.name, name),
                            { class: 'quiet', 'aria-label': `Delete ${name} of ${row.name}` },
                        ),
                    ),
                ],
            },
        ],
        empty: () =>
            empty(
                'access',
                'No SCRAM credentials.',
                'Add a user to let it authenticate with a password. Users can also authenticate with a certificate, a token or a JAAS configuration.',
            ),
    });
    return {
        element: table.element,
        action: changeButton('Add a user', () => setPassword(table, ''), { class: 'primary' }),
    };
}

function setPassword(table, user) {
    const name = h('input', {
        required: true,
        value: user,
        readonly: user !== '',
        autocomplete: 'off',
        autofocus: user === '',
    });
    const password = h('input', {
        type: 'password',
        required: true,
        autocomplete: 'new-password',
        autofocus: user !== '',
    });
    const mechanism = select(mechanisms, 'SCRAM-SHA-512');
    change({
        title: user ? `New password for ${user}` : 'Add a user',
        action: 'Save',
        done: () => `Saved the SCRAM credential of ${name.value}.`,
        then: table.refresh,
        fields: [
            field('Name', name),
            field('Password', password, 'The cluster stores only a salted hash.'),
            field('Mechanism', mechanism),
        ],
        command: () =>
            command(
                'configs',
                '--alter',
                '--entity-type',
                'users',
                '--entity-name',
                name.value || 'NAME',
                '--add-config',
                `${mechanism.value}=[password=PASSWORD]`,
            ),
        submit: () =>
            post(['users'], {
                name: name.value,
                password: password.value,
                mechanism: mechanism.value,
            }),
    });
}

function removeUser(table, name, mechanism) {
    change({
        title: `Delete ${mechanism} of ${name}`,
        action: 'Delete',
        isDangerous: true,
        done: `Deleted the ${mechanism} credential of ${name}.`,
        then: table.refresh,
        fields: [h('p', null, 'Open connections keep working until they have to re-authenticate.')],
        command: () =>
            command(
                'configs',
                '--alter',
                '--entity-type',
                'users',
                '--entity-name',
                name,
                '--delete-config',
                mechanism,
            ),
        submit: () => post(['users', 'delete'], { name, mechanism }),
    });
}

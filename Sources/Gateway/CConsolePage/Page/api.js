/** @type {(name: string) => string} */
const meta = (name) =>
    document.querySelector(`meta[name=console-${name}]`)?.getAttribute('content') ?? '';
const token = meta('token');
/** The path under which a proxy exposes the gateway; empty if there is none. */
export const prefix = meta('prefix');
/** Whether the gateway rejects all changes. */
export const isReadOnly = meta('read-only') === 'true';

/** Why the console's API refused: `message`, and `remedy` where there is one. */
export class Refusal extends Error {
    constructor(status, message, remedy) {
        super(message);
        this.status = status;
        this.remedy = remedy;
    }
}

/** The address of an API call; each part of the path may be any text. */
export function address(parts, query = {}) {
    const given = Object.entries(query).filter(
        ([, value]) => value !== null && value !== undefined && value !== '',
    );
    const text = given.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('&');
    return `${prefix}/console/api/${parts.map(encodeURIComponent).join('/')}${text && `?${text}`}`;
}

async function call(url, options) {
    let response;
    try {
        response = await fetch(url, options);
    } catch (error) {
        if (error.name === 'AbortError') throw error;
        throw new Refusal(0, 'The console is not responding', 'Check that its process is still running.');
    }
    const text = await response.text();
    let body;
    try {
        body = JSON.parse(text);
    } catch {
        throw new Refusal(
            response.status,
            `the console returned HTTP ${response.status} without an error message`,
        );
    }
    if (body.lacks) throw new Refusal(501, body.lacks, body.remedy);
    if (!response.ok) throw new Refusal(response.status, body.error, body.remedy);
    return body;
}

export const get = (parts, query, signal) => call(address(parts, query), { signal });

const change =
    (method) =>
    (parts, body = {}, signal) =>
        call(address(parts), {
            method,
            signal,
            body: JSON.stringify(body),
            headers: { 'content-type': 'application/json', 'x-martlet-token': token },
        });
export const post = change('POST');
export const remove = change('DELETE');

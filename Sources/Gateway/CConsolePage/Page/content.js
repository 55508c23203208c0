// The keys, values and header values of records, as the server sends them.

import { raw } from './format.js';

/**
 * @typedef {object} Content
 * @property {number} [size] in bytes, of which `text` or `base64` may be only the beginning
 * @property {string} [text]
 * @property {string} [base64]
 * @property {string} [data] the decoded JSON
 * @property {string} [preview] the JSON for a list: Connect's payload, or the chosen fields
 * @property {boolean} [isDataCut]
 * @property {string} [format] what `data` was decoded from, such as AVRO or long
 * @property {number} [schema]
 * @property {string} [message] the Protobuf message
 *
 * @typedef {{key: string, value: Content | null}} Header
 *
 * @typedef {object} KafkaRecord
 * @property {number} partition
 * @property {number} offset
 * @property {number} timestamp
 * @property {Content | null} key
 * @property {Content | null} value
 * @property {Header[]} headers
 * @property {number} omittedHeaders
 */

/**
 * Returns the bytes as text if they are UTF-8 that is not mostly control characters.
 * @param {Content} content
 */
export function textOf(content) {
    if (content.text !== undefined) return content.text;
    const bytes = raw(content);
    if (bytes[0] === 0 || 2 * bytes.filter((byte) => byte < 32).length > bytes.length) {
        return undefined;
    }
    try {
        const stream = bytes.length < (content.size ?? 0);
        return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, { stream });
    } catch {
        return undefined;
    }
}

/** @param {Content} content */
export const base64Of = (content) =>
    content.base64 ?? btoa(Array.from(raw(content), (byte) => String.fromCharCode(byte)).join(''));

/**
 * Returns whether the server sent only a part of the record's bytes.
 * @param {KafkaRecord} record
 */
export const lacksBytes = (record) =>
    record.omittedHeaders > 0 ||
    [record.key, record.value, ...record.headers.map(({ value }) => value)].some(
        (content) => content && raw(content).length < (content.size ?? 0),
    );

/**
 * Returns whether bytes or decoded JSON are missing.
 * @param {KafkaRecord} record
 */
export const isCut = (record) =>
    Boolean(record.key?.isDataCut || record.value?.isDataCut) || lacksBytes(record);

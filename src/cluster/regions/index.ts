/**
 * Global tables: the protocol between the clusters of different regions, and the requests that add and remove replicas.
 *
 * In: messages of other regions, which the caller has authenticated, and the requests of the API. Out: their responses, and messages through
 * the port `Regions`.
 * Assumed: nothing about a message. It may be malformed, lost, delayed or duplicated.
 * Promised: a message that is malformed or comes from a non-member changes nothing (U8). `jobs/regions/` sends the changes, copies and
 * reports.
 */
export { applyChanges } from './change-router.ts';
export { drainFeeds, FeedSurvey, surveyFeeds } from './feed-survey.ts';
export { type Feed, feedsOf, feedsOfTable } from './feeds.ts';
export { GlobalTables, LAST_REPLICA, type ReplicaOutcome } from './global-tables.ts';
export { decodeMessage, encodeMessage, type Message } from './messages.ts';
export { needsOperator, RegionLinks } from './region-links.ts';
export { type Gate, type MessageEffect, RegionReceiver } from './region-receiver.ts';
export { reportFor } from './reports.ts';
export { receivedItem, type SentChange, sentBytes, sentChange } from './sent-changes.ts';

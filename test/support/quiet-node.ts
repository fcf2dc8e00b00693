/**
 * The environment of a node that writes no entries of its own.
 *
 * A node registers itself with its first heartbeat, and later logs when its machine is overloaded. These entries would
 * shift indexes and change files whenever a test is slow. Tests of the fleet set `P2P_HEARTBEAT_INTERVAL`, which wins
 * over this prefix. The first release ignores the name.
 */
export const QUIET_NODE = { RINGRIFT_P2P_HEARTBEAT_INTERVAL: '1h' } as const;

/**
 * The checks that decide whether a peer may connect. They run in order of relevance to an operator, and both sides
 * report the reason from the first check that fails.
 */
import type { Duplex } from 'node:stream';
import { checkServerIdentity, type PeerCertificate, TLSSocket } from 'node:tls';
import type { HelloCheck, Refusal } from './handshake.ts';
import type { Hello } from './hello.ts';
import type { PeerIdentity } from './network.ts';

/** The network origin and TLS status of a connection's remote end. */
export interface Origin {
  /** The address that was dialled, or the remote `host:port` of an accepted connection. */
  readonly address: string;
  /** Whether the remote end is a loopback address. */
  readonly isLocal: boolean;
  readonly proof: TlsStatus;
}

/** The result of verifying the peer's TLS certificate. */
export type TlsStatus =
  | { readonly kind: 'none' }
  | { readonly kind: 'certificate'; readonly certificate: PeerCertificate }
  | { readonly kind: 'untrusted'; readonly reason: string };

/**
 * Returns the TLS status of a connection. Sockets are configured to accept any certificate, so that the handshake can
 * send an untrusted peer the reason for its rejection. Nodes never resume TLS sessions, so a resumed session is treated
 * as untrusted.
 */
export function tlsStatusOf(stream: Duplex): TlsStatus {
  if (!(stream instanceof TLSSocket)) return { kind: 'none' };
  if (stream.authorized && !stream.isSessionReused())
    return { kind: 'certificate', certificate: stream.getPeerCertificate() };
  return { kind: 'untrusted', reason: String(stream.authorizationError) };
}

/** Messages for certificate errors other than an unknown signer, by error code. */
const CERTIFICATE_ERRORS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'the certificate or its authority has expired: renew it',
  CERT_NOT_YET_VALID: 'it is not valid yet according to the clock of the refusing node',
};
const NOT_SIGNED = "the authority of this node's cluster has not signed it";

/** Rejects a peer with an untrusted certificate, and a non-loopback peer if neither a secret nor TLS is in use. */
export function checkOrigin(origin: Origin, secret: string | undefined): Refusal | undefined {
  const { proof } = origin;
  if (proof.kind === 'untrusted') return refuseCertificate(proof.reason);
  return proof.kind === 'none' && secret === undefined ? checkLoopback(origin) : undefined;
}

function refuseCertificate(reason: string): Refusal {
  const fault = CERTIFICATE_ERRORS[reason] ?? NOT_SIGNED;
  return { code: 'wrong-certificate', detail: `${fault} (${reason})` };
}

/** Rejects a non-loopback peer. Without a secret or a certificate, only the local machine is trusted. */
function checkLoopback(origin: Origin): Refusal | undefined {
  if (origin.isLocal) return undefined;
  return {
    code: 'secret-needed',
    detail: `without a cluster secret or TLS only loopback peers are accepted, and ${origin.address} is not one`,
  };
}

/** Returns the check that a peer's hello must pass before the proofs are exchanged. */
export function createHelloCheck(
  own: Hello,
  origin: Origin,
  expected: string | undefined,
): HelloCheck {
  const rules: readonly HelloCheck[] = [
    (peer) => checkVersion(own, peer),
    (peer) => checkNotSelf(own, peer),
    (peer) => checkExpectedNode(peer, expected),
    (peer) => checkCluster(own.identity, peer.identity),
    (peer) => checkCertificateName(peer, origin.proof),
  ];
  return (peer) => {
    const objecting = rules.find((rule) => rule(peer) !== undefined);
    return objecting?.(peer);
  };
}

function checkVersion(own: Hello, peer: Hello): Refusal | undefined {
  if (peer.version >= own.least && own.version >= peer.least) return undefined;
  const [ours, theirs] = [own, peer].map(({ version, least }) => `${least} to ${version}`);
  return {
    code: 'version',
    detail: `node ${own.identity.nodeId} speaks ${ours}, node ${peer.identity.nodeId} ${theirs}`,
  };
}

/** Part of the refusal that a node gets when it dials its own address. */
export const ITSELF = 'the node itself';

function checkNotSelf(own: Hello, peer: Hello): Refusal | undefined {
  const { nodeId } = own.identity;
  if (peer.identity.nodeId !== nodeId) return undefined;
  const whose = own.instance.equals(peer.instance) ? ITSELF : 'another with its name';
  return {
    code: 'wrong-node',
    detail: `${whose} is at the other end of a connection of ${nodeId}`,
  };
}

function checkExpectedNode(peer: Hello, expected: string | undefined): Refusal | undefined {
  const { nodeId } = peer.identity;
  if (expected === undefined || expected === nodeId) return undefined;
  return { code: 'wrong-node', detail: `node ${nodeId} answers at an address of node ${expected}` };
}

/**
 * Rejects a peer from another cluster. A store without a cluster id may connect to any cluster, so that it can join.
 */
export function checkCluster(own: PeerIdentity, peer: PeerIdentity): Refusal | undefined {
  const [one, other] = [own.clusterId, peer.clusterId];
  if (one === other || one === undefined || other === undefined) return undefined;
  return {
    code: 'wrong-cluster',
    detail: `node ${own.nodeId} belongs to cluster ${one}, node ${peer.nodeId} to cluster ${other}`,
  };
}

/** Rejects a peer whose certificate was not issued for its node id. */
function checkCertificateName(peer: Hello, proof: TlsStatus): Refusal | undefined {
  if (proof.kind !== 'certificate') return undefined;
  const { nodeId } = peer.identity;
  const fault = checkServerIdentity(nodeId, proof.certificate);
  if (fault === undefined) return undefined;
  return {
    code: 'wrong-certificate',
    detail: `the certificate does not name node ${nodeId} (${fault.message})`,
  };
}

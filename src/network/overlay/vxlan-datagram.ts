const ipAndUDP_bytes = 28;

/** The UDP payload of an IP packet of `packet_bytes`: a VXLAN header, these 32-bit words, and zeros. */
export function vxlanDatagram(vni: number, packet_bytes: number, ...words: number[]): Buffer {
  const datagram = Buffer.alloc(packet_bytes - ipAndUDP_bytes);
  for (const [at, word] of [0x08000000, vni << 8, ...words].entries()) datagram.writeUInt32BE(word, at * 4);
  return datagram;
}

/** To read the files of all owners. Not DAC_READ_SEARCH, which opens files outside a container by their handles. */
export const senderCapabilities = ['DAC_OVERRIDE', 'FOWNER'];
/** To make files of all kinds, owners and modes, and to give programs their capabilities. */
export const receiverCapabilities = [...senderCapabilities, 'CHOWN', 'FSETID', 'MKNOD', 'SETFCAP'];

/** Returns the time in milliseconds on the monotonic clock that all processes of the machine share. */
export const machineNow = (): number => Number(process.hrtime.bigint()) / 1e6;

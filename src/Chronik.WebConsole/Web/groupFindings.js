// The groups that need attention, for the overview and the header.

/** @returns {{kind: 'bad' | 'warn', what: string, todo?: string, href?: string}[]} */
export const useGroupFindings = () => [];

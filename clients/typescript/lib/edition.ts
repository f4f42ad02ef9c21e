// Which jobs keep the behaviour of release 0.3.0 (pipeline.defaults).

export const SETTING = "pipeline.defaults"

const jobsOf030 = new Set<object>()

export const keeps030 = (edition: string | undefined): boolean => edition === "0.3.0"

/** Notes the edition of a running job. Without an edition, the job has ended. */
export function noteEdition(job: object, edition?: string): void {
  if (keeps030(edition)) jobsOf030.add(job)
  else jobsOf030.delete(job)
}

/** Reports whether the process reads JSON as release 0.3.0 did. A codec does not know its job. */
export const readsAs030 = (): boolean => jobsOf030.size > 0

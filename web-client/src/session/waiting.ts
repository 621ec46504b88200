// Tools for steps that take time.

export function pause(milliseconds: number): Promise<void> {
  return new Promise((done) => setTimeout(done, milliseconds));
}

/** Waits for a step, or throws the reason of the signal. */
export function unlessAborted<Result>(step: Promise<Result>, signal: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    step.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

/** Runs steps one after another. */
export class Queue {
  private last: Promise<unknown> = Promise.resolve();

  run<Result>(step: () => Result | Promise<Result>): Promise<Result> {
    const outcome = this.last.then(step);
    this.last = outcome.catch(() => undefined);
    return outcome;
  }
}

/** Returns a function that runs `step` after a delay, once for all calls until then. */
export function batched(delay: number, step: () => void): () => void {
  let isDue = false;
  return () => {
    if (isDue) return;

    isDue = true;
    setTimeout(() => {
      isDue = false;
      step();
    }, delay);
  };
}

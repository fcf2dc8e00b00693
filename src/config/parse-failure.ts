/** A parse failure with a more specific message than the expected format. */
export class ParseFailure {
  /** The error text, phrased to follow the word "which". */
  readonly problem: string;

  constructor(problem: string) {
    this.problem = problem;
  }
}

/** Delivers each event to every registered listener. */
export class Emitter<News> {
  readonly #listeners = new Set<(news: News) => void>();

  listen(listener: (news: News) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  emit(news: News): void {
    for (const listener of this.#listeners) listener(news);
  }
}

package dev.trine.cache;

/** A connected client library. Each method is a step. */
interface Client extends AutoCloseable {
    void values() throws Exception;

    void collections() throws Exception;

    void expiry() throws Exception;

    void pipeline() throws Exception;

    /** Finds the keys of {@link #pipeline}. */
    void scan() throws Exception;

    void transaction() throws Exception;

    void subscribe() throws Exception;

    void await() throws Exception;

    void script() throws Exception;

    void restart() throws Exception;

    @Override
    void close();
}

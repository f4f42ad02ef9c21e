package io.holdfast.functions;

import java.io.Serializable;

/**
 * The base of all user code in a job. Each subtask has a copy, made by serialization. The copies share any objects that are not
 * serializable.
 */
public interface Function extends Serializable {}

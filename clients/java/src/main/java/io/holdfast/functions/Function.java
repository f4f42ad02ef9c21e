package io.holdfast.functions;

import java.io.Serializable;

/**
 * The base of all user code in a job. Each subtask has a copy, made by serialization. Objects in it that are not serializable are
 * shared.
 */
public interface Function extends Serializable {}

namespace Chronik.Hosting;

/// <summary>
/// A queue's handler or deserializer throws this to give up. The record goes to the group's dead-letter topic, if it has one.
/// </summary>
/// <param name="message">The cause, for the application's log and the dead letter.</param>
public sealed class RejectRecordException(string message) : Exception(message);

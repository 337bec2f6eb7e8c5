namespace Chronik.Hosting;

/// <summary>
/// A handler or a deserializer throws this to give up. A queue makes a dead letter of the record, and a broadcast skips it.
/// </summary>
/// <param name="message">The cause, for the application's log and the dead letter.</param>
public sealed class RejectRecordException(string message) : Exception(message);

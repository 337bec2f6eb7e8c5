namespace Chronik.Tests;

/// <summary>A failure after which a client asks again, such as a lost connection or a new leader.</summary>
internal sealed class RetryException(string message, Exception? inner = null) : Exception(message, inner);

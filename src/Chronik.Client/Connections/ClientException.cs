using Chronik.Model;

namespace Chronik.Client;

/// <summary>A client could not do its work. The message says why, and what to do.</summary>
internal class ClientException(string message) : Exception(message)
{
    /// <summary>The broker's error; none if the client has failed by itself.</summary>
    public KafkaError Error { get; init; }

    /// <summary>The topic, partition or group that the broker's error is about.</summary>
    public string? Subject { get; init; }

    /// <summary>True if the user's input is not understood.</summary>
    public bool IsMisuse { get; init; }

    /// <summary>True if a broker has refused the user's password or token.</summary>
    public bool IsWrongLogin { get; init; }

    /// <summary>True if the client has given up on a temporary problem.</summary>
    public bool IsTemporary { get; init; }

    /// <summary>True if the user lacks a permission on a topic or a group.</summary>
    public bool IsDenied => Error is KafkaError.GroupAuthorizationFailed or KafkaError.TopicAuthorizationFailed;
}

/// <summary>The connection to a broker was lost. The broker may have carried out the last request.</summary>
/// <param name="connection">The lost connection; null if there was none.</param>
internal sealed class ConnectionLostException(ClientConnection? connection, string message) : Exception(message)
{
    public ClientConnection? Connection { get; } = connection;
}

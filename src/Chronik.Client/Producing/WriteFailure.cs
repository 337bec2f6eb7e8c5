using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

internal enum WriteFailureKind
{
    /// <summary>The record or its topic is not acceptable.</summary>
    Refused,

    /// <summary>A partition's temporary problem has lasted too long.</summary>
    TimedOut,

    /// <summary>Too many records wait.</summary>
    Full,

    /// <summary>The writer cannot use the cluster, or has stopped.</summary>
    Disconnected,
}

/// <summary>Why a record has failed. The client and the actors make different exceptions of it.</summary>
internal sealed record WriteFailure(WriteFailureKind Kind, string Problem)
{
    public KafkaError Error { get; init; }

    public Exception? Cause { get; init; }

    public bool MayBeWritten { get; init; }

    public VersionConflict? Conflict { get; init; }

    public bool IsTransient => Kind is WriteFailureKind.TimedOut or WriteFailureKind.Full || Cause?.IsRetriable() == true;

    public static WriteFailure Cancelled(string topic) => new(WriteFailureKind.Refused, $"{topic}: the sender has cancelled the record");
}

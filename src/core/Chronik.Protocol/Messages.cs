namespace Chronik.Protocol;

/// <summary>A message that can be written in all of its versions.</summary>
internal interface IMessage
{
    /// <summary>Writes the body, without the fields that <paramref name="version"/> does not have.</summary>
    /// <exception cref="ProtocolException">A field is null that must not be in this version, or the version is unknown.</exception>
    void Write(KafkaWriter writer, short version);
}

internal interface IMessage<TSelf> : IMessage
    where TSelf : IMessage<TSelf>
{
    static abstract short MinVersion { get; }

    static abstract short MaxVersion { get; }

    /// <summary>The first version with compact encodings and tagged fields; 32767 when there is none.</summary>
    static abstract short FirstFlexibleVersion { get; }

    /// <summary>Reads the body. Bytes and records are slices of the frame, not copies.</summary>
    /// <exception cref="ProtocolException">The bytes are not such a message in this version.</exception>
    static abstract TSelf Read(ref KafkaReader reader, short version);
}

internal interface IRequestMessage : IMessage
{
    ApiKey ApiKey { get; }
}

/// <summary>A request, with the type of its response.</summary>
internal interface IRequestMessage<TResponse> : IRequestMessage
    where TResponse : IResponseMessage
{
}

internal interface IResponseMessage : IMessage
{
    ApiKey ApiKey { get; }
}

/// <summary>A response that can tell the client to pause (KIP-219).</summary>
internal interface IThrottledResponse : IResponseMessage
{
    /// <summary>How long the client should send nothing, in milliseconds. Not written in versions without this field.</summary>
    int ThrottleTimeMs { get; set; }
}

/// <summary>The key of a record in a coordinator's log. Stored as an int16 record type, followed by the body in version 0.</summary>
internal interface ICoordinatorKey<TSelf> : IMessage<TSelf>
    where TSelf : ICoordinatorKey<TSelf>
{
    /// <summary>Identifies the kind of record.</summary>
    static abstract short RecordType { get; }
}

/// <summary>The value of a record in a coordinator's log. Stored as an int16 version, followed by the body in that version.</summary>
internal interface ICoordinatorValue<TSelf> : IMessage<TSelf>
    where TSelf : ICoordinatorValue<TSelf>
{
    static abstract short RecordType { get; }
}

using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace Chronik.Broker;

/// <summary>
/// Refuses messages without a serializer. It replaces Akka's serializer for any object, which would hide that a serializer is missing, and
/// takes a tenth of the startup time.
/// </summary>
internal sealed class UnknownMessageSerializer : Serializer
{
    /// <summary>Called by Akka, with the settings of the replaced serializer.</summary>
    public UnknownMessageSerializer(ExtendedActorSystem system, Config _)
        : base(system)
    {
    }

    /// <summary>The replaced serializer's id.</summary>
    public override int Identifier => 1;

    public override bool IncludeManifest => true;

    public override byte[] ToBinary(object obj) =>
        throw new NotSupportedException($"{obj.GetType()} has no serializer (akka.actor.serialization-bindings)");

    public override object FromBinary(byte[] bytes, Type type) =>
        throw new NotSupportedException($"{type} has no serializer (akka.actor.serialization-bindings)");
}

using System.Text.Json;
using Akka.Actor;
using Akka.Serialization;
using Chronik.Broker.Controller;

namespace Chronik.Broker;

/// <summary>Serializes each <see cref="IRpcMessage"/> as JSON, with its manifest from <see cref="RpcTable"/>.</summary>
internal sealed class RpcSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private static readonly Dictionary<string, Type> Types =
        RpcTable.Formats().ToDictionary(format => format.Manifest, format => format.Type, StringComparer.Ordinal);

    private static readonly Dictionary<Type, string> Manifests = Types.ToDictionary(pair => pair.Value, pair => pair.Key);

    /// <summary>Identifies this serializer between nodes: never change it.</summary>
    public override int Identifier => 9_204;

    public override string Manifest(object o) => Manifests[o.GetType()];

    public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes(obj, obj.GetType(), RpcJson.Wire);

    public override object FromBinary(byte[] bytes, string manifest) => Types.TryGetValue(manifest, out Type? type)
        ? JsonSerializer.Deserialize(bytes, type, RpcJson.Wire)!
        : throw new ArgumentException(
            $"this version does not know messages of the kind '{manifest}', but {string.Join(", ", Types.Keys)}", nameof(manifest));
}

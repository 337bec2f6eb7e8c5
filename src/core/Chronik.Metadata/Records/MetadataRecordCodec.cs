using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>This version cannot read a metadata record.</summary>
internal sealed class MetadataFormatException(string message) : Exception(message);

/// <summary>
/// The binary format of metadata records: a type byte, a version byte, then the fields. Numbers are zig-zag variable-length integers.
/// Strings are a length (-1 for null) and UTF-8. Lists are a count and their items.
/// </summary>
/// <remarks>
/// A type keeps its number forever. A new field comes last, and raises the version of its type. A node reads all versions up to its own and
/// refuses newer ones: if it skipped unknown fields, nodes of different versions would disagree on the metadata.
/// </remarks>
internal static class MetadataRecordCodec
{
    private enum RecordType : byte
    {
        ClusterFormed = 1,
        TopicCreated = 2,
        TopicDeleted = 3,
        PartitionsAdded = 4,
        ConfigChanged = 5,
        ProducerIdsAllocated = 6,
        BrokerRegistered = 7,
        MetadataRestated = 8,
        BrokerLivenessChanged = 9,
        LevelChanged = 10,
        IsrChanged = 11,
        ReassignmentChanged = 12,
        BrokerUnregistered = 13,
        BrokerDrainingChanged = 14,
        TopicRestored = 15,
        AclAdded = 16,
        AclRemoved = 17,
        ScramChanged = 18,
        QuotaChanged = 19,
        TokenChanged = 20,
        FactorWanted = 21,
        BrokerDemotionChanged = 22,
    }

    /// <summary>
    /// The newest version of a type that this node can read. It also writes this version, unless the record needs only an older one.
    /// </summary>
    private static byte VersionOf(RecordType type) => type switch
    {
        // Version 1 adds the directories of replicas and brokers, and the brokers' protocol levels. Version 2 adds data centres.
        RecordType.BrokerRegistered => 2,
        RecordType.TopicCreated or RecordType.PartitionsAdded => 1,
        // Version 1 adds standbys.
        RecordType.BrokerDrainingChanged => 1,
        // Version 1 adds the store of another cluster.
        RecordType.TopicRestored => 1,
        _ => 0,
    };

    public static byte[] ToBytes(MetadataRecord record)
    {
        ArrayBufferWriter<byte> buffer = new(64);
        FieldWriter writer = new(buffer);
        switch (record)
        {
            case ClusterFormed formed:
                writer.Header(RecordType.ClusterFormed);
                writer.String(formed.ClusterId);
                break;
            case LevelChanged changed:
                writer.Header(RecordType.LevelChanged);
                writer.Number(changed.Level);
                break;
            case TopicCreated created:
                writer.Header(RecordType.TopicCreated);
                writer.String(created.Name);
                writer.Guid(created.Id.Value);
                writer.Partitions(created.Partitions);
                writer.Number(created.Configs.Count);
                foreach ((string key, string value) in created.Configs)
                {
                    writer.String(key);
                    writer.String(value);
                }

                break;
            case TopicRestored restored:
                writer.Header(RecordType.TopicRestored, version: restored.Source is null ? (byte)0 : (byte)1);
                writer.Guid(restored.Id.Value);
                writer.Number(restored.Epoch);
                writer.Number(restored.Partitions);
                if (restored.Source is not null) writer.Source(restored.Source);
                break;
            case TopicDeleted deleted:
                writer.Header(RecordType.TopicDeleted);
                writer.Guid(deleted.Id.Value);
                break;
            case PartitionsAdded added:
                writer.Header(RecordType.PartitionsAdded);
                writer.Guid(added.Id.Value);
                writer.Number(added.First);
                writer.Partitions(added.Partitions);
                break;
            case IsrChanged changed:
                writer.Header(RecordType.IsrChanged);
                writer.Guid(changed.Id.Value);
                writer.Number(changed.Partition);
                writer.Number(changed.Epoch.Value);
                writer.Nodes(changed.Isr);
                break;
            case ConfigChanged changed:
                writer.Header(RecordType.ConfigChanged);
                writer.Number((byte)changed.Resource.Kind);
                writer.String(changed.Resource.Name);
                writer.String(changed.Key);
                writer.String(changed.Value);
                break;
            case ProducerIdsAllocated allocated:
                writer.Header(RecordType.ProducerIdsAllocated);
                writer.Number(allocated.NextProducerId);
                break;
            case BrokerRegistered registered:
                writer.Header(RecordType.BrokerRegistered, version: registered.DataCenter is null ? (byte)1 : (byte)2);
                writer.Number(registered.Id.Value);
                writer.Number(registered.Endpoints.Length);
                foreach (BrokerEndpoint endpoint in registered.Endpoints)
                {
                    writer.String(endpoint.Listener);
                    writer.String(endpoint.Host);
                    writer.Number(endpoint.Port);
                }

                writer.String(registered.Rack);
                writer.Guid(registered.Directory);
                writer.Guid(registered.Incarnation);
                writer.Number(registered.Protocol.Min);
                writer.Number(registered.Protocol.Max);
                if (registered.DataCenter is not null) writer.String(registered.DataCenter);
                break;
            case BrokerLivenessChanged changed:
                writer.Header(RecordType.BrokerLivenessChanged);
                writer.Number(changed.Id.Value);
                writer.Number(changed.IsLive ? 1 : 0);
                break;
            case BrokerDrainingChanged changed:
                writer.Header(RecordType.BrokerDrainingChanged, version: changed.IsStandby ? (byte)1 : (byte)0);
                writer.Number(changed.Id.Value);
                writer.Number(changed.IsDraining ? 1 : 0);
                writer.Number(changed.IsLeaving ? 1 : 0);
                if (changed.IsStandby) writer.Number(1); // The field IsStandby, which only version 1 has.
                break;
            case BrokerDemotionChanged changed:
                writer.Header(RecordType.BrokerDemotionChanged);
                writer.Number(changed.Id.Value);
                writer.Number(changed.IsDemoted ? 1 : 0);
                break;
            case ReassignmentChanged changed:
                writer.Header(RecordType.ReassignmentChanged);
                writer.Guid(changed.Id.Value);
                writer.Number(changed.Partition);
                writer.Nodes(changed.Replicas);
                foreach (Guid directory in changed.Directories) writer.Guid(directory);
                writer.Nodes(changed.Adding);
                writer.Nodes(changed.Removing);
                break;
            case FactorWanted wanted:
                writer.Header(RecordType.FactorWanted);
                writer.Guid(wanted.Id.Value);
                writer.Number(wanted.Factor);
                break;
            case BrokerUnregistered unregistered:
                writer.Header(RecordType.BrokerUnregistered);
                writer.Number(unregistered.Id.Value);
                break;
            case MetadataRestated:
                writer.Header(RecordType.MetadataRestated);
                break;
            case AclAdded added:
                writer.Header(RecordType.AclAdded);
                writer.Rule(added.Rule);
                break;
            case AclRemoved removed:
                writer.Header(RecordType.AclRemoved);
                writer.Rule(removed.Rule);
                break;
            case ScramChanged changed:
                writer.Header(RecordType.ScramChanged);
                writer.String(changed.User.Name);
                writer.Number((byte)changed.User.Mechanism);
                writer.Credential(changed.Credential);
                break;
            case QuotaChanged changed:
                writer.Header(RecordType.QuotaChanged);
                writer.String(changed.Entity.User);
                writer.String(changed.Entity.ClientId);
                writer.String(changed.Entity.Address);
                writer.String(changed.Key);
                writer.Number(changed.Value is null ? 0 : 1);
                if (changed.Value is { } limit) writer.Double(limit);
                break;
            case TokenChanged changed:
                writer.Header(RecordType.TokenChanged);
                writer.String(changed.Id);
                writer.Token(changed.Token);
                break;
            default:
                throw new ArgumentException($"no form for {record.GetType().Name}", nameof(record));
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Throws <see cref="MetadataFormatException"/> if the bytes are damaged or from a newer version.</summary>
    public static MetadataRecord Read(ReadOnlySpan<byte> bytes)
    {
        FieldReader reader = new(bytes);
        byte type = reader.Byte();
        byte version = reader.Byte();
        byte newest = VersionOf((RecordType)type);
        if (version > newest)
            throw new MetadataFormatException($"metadata record of type {type} has version {version}; this broker reads up to {newest}");
        MetadataRecord record = (RecordType)type switch
        {
            RecordType.ClusterFormed => new ClusterFormed(reader.String()),
            RecordType.LevelChanged => new LevelChanged(reader.Int()),
            RecordType.TopicCreated => new TopicCreated(
                reader.String(), new TopicId(reader.Guid()), reader.Partitions(version), reader.Configs()),
            RecordType.TopicRestored => new TopicRestored(new TopicId(reader.Guid()), reader.Int(), reader.Int())
            {
                Source = version >= 1 ? reader.Source() : null,
            },
            RecordType.TopicDeleted => new TopicDeleted(new TopicId(reader.Guid())),
            RecordType.PartitionsAdded => new PartitionsAdded(new TopicId(reader.Guid()), reader.Int(), reader.Partitions(version)),
            RecordType.IsrChanged => new IsrChanged(
                new TopicId(reader.Guid()), reader.Int(), new LeaderEpoch(reader.Int()), reader.Nodes()),
            RecordType.ConfigChanged => new ConfigChanged(
                new ConfigResource((ConfigResourceKind)reader.Int(), reader.String()), reader.String(), reader.NullableString()),
            RecordType.ProducerIdsAllocated => new ProducerIdsAllocated(reader.Number()),
            RecordType.BrokerRegistered => new BrokerRegistered(new NodeId(reader.Int()), reader.Endpoints(), reader.NullableString())
            {
                Directory = version >= 1 ? reader.Guid() : Guid.Empty,
                Incarnation = version >= 1 ? reader.Guid() : Guid.Empty,
                Protocol = version >= 1 ? new ProtocolVersions(reader.Int(), reader.Int()) : ProtocolVersions.First,
                DataCenter = version >= 2 ? reader.String() : null,
            },
            RecordType.BrokerLivenessChanged => new BrokerLivenessChanged(new NodeId(reader.Int()), reader.Number() != 0),
            RecordType.BrokerDrainingChanged => new BrokerDrainingChanged(
                new NodeId(reader.Int()), reader.Number() != 0, reader.Number() != 0)
            {
                IsStandby = version >= 1 && reader.Number() != 0,
            },
            RecordType.BrokerDemotionChanged => new BrokerDemotionChanged(new NodeId(reader.Int()), reader.Number() != 0),
            RecordType.ReassignmentChanged => reader.Reassignment(),
            RecordType.FactorWanted => new FactorWanted(new TopicId(reader.Guid()), reader.Int()),
            RecordType.BrokerUnregistered => new BrokerUnregistered(new NodeId(reader.Int())),
            RecordType.MetadataRestated => new MetadataRestated(),
            RecordType.AclAdded => new AclAdded(reader.Rule()),
            RecordType.AclRemoved => new AclRemoved(reader.Rule()),
            RecordType.ScramChanged => new ScramChanged(
                new ScramUser(reader.String(), (ScramMechanism)reader.EnumValue()), reader.Credential()),
            RecordType.QuotaChanged => new QuotaChanged(
                new QuotaEntity(reader.NullableString(), reader.NullableString(), reader.NullableString()),
                reader.String(),
                reader.Number() != 0 ? reader.Double() : null),
            RecordType.TokenChanged => new TokenChanged(reader.String(), reader.Token()),
            _ => throw new MetadataFormatException(
                $"metadata record type {type} is of a newer version; this broker knows 1 to {(byte)Enum.GetValues<RecordType>()[^1]}"),
        };
        reader.End();
        return record;
    }

    private readonly ref struct FieldWriter(ArrayBufferWriter<byte> buffer)
    {
        public void Header(RecordType type) => Header(type, VersionOf(type));

        public void Header(RecordType type, byte version) => buffer.Write([(byte)type, version]);

        public void Number(long value)
        {
            ulong rest = (ulong)((value << 1) ^ (value >> 63));
            Span<byte> bytes = buffer.GetSpan(10);
            int length = 0;
            while (rest >= 0x80)
            {
                bytes[length++] = (byte)(rest | 0x80);
                rest >>= 7;
            }

            bytes[length++] = (byte)rest;
            buffer.Advance(length);
        }

        public void String(string? value)
        {
            if (value is null)
            {
                Number(-1);
                return;
            }

            Number(Encoding.UTF8.GetByteCount(value));
            Encoding.UTF8.GetBytes(value, buffer);
        }

        public void Guid(Guid value)
        {
            value.TryWriteBytes(buffer.GetSpan(16), bigEndian: true, out _);
            buffer.Advance(16);
        }

        public void Double(double value)
        {
            BinaryPrimitives.WriteDoubleBigEndian(buffer.GetSpan(8), value);
            buffer.Advance(8);
        }

        public void Rule(AclRule rule)
        {
            Number((byte)rule.ResourceType);
            String(rule.ResourceName);
            Number((byte)rule.PatternType);
            String(rule.Principal);
            String(rule.Host);
            Number((byte)rule.Operation);
            Number((byte)rule.Permission);
        }

        public void Credential(ScramCredential? credential)
        {
            Number(credential?.Iterations ?? 0); // 0 iterations stand for no credential.
            if (credential is null) return;
            Bytes(credential.Salt);
            Bytes(credential.StoredKey);
            Bytes(credential.ServerKey);
        }

        public void Token(DelegationToken? token)
        {
            String(token?.Owner); // A null owner stands for no token.
            if (token is null) return;
            String(token.Requester);
            Number(token.Renewers.Length);
            foreach (string renewer in token.Renewers) String(renewer);
            Number(token.IssuedMs);
            Number(token.MaxMs);
            Number(token.ExpiresMs);
        }

        private void Bytes(ReadOnlyMemory<byte> value)
        {
            Number(value.Length);
            buffer.Write(value.Span);
        }

        public void Source(RestoreSource source)
        {
            String(source.Store);
            Guid(source.Topic.Value);
            Number(source.Partitions.Count);
            foreach (string outline in source.Partitions) String(outline);
        }

        public void Nodes(ImmutableArray<NodeId> nodes)
        {
            Number(nodes.Length);
            foreach (NodeId node in nodes) Number(node.Value);
        }

        public void Partitions(ImmutableArray<PartitionImage> partitions)
        {
            Number(partitions.Length);
            foreach (PartitionImage partition in partitions)
            {
                Nodes(partition.Replicas);
                Invariant.Require(partition.Directories.Length == partition.Replicas.Length);
                foreach (Guid directory in partition.Directories) Guid(directory);
            }
        }
    }

    private ref struct FieldReader(ReadOnlySpan<byte> bytes)
    {
        private ReadOnlySpan<byte> _rest = bytes;

        public byte Byte() => Take(1)[0];

        public Guid Guid() => new(Take(16), bigEndian: true);

        public long Number()
        {
            ulong value = 0;
            for (int shift = 0; shift < 70; shift += 7)
            {
                byte next = Byte();
                value |= (ulong)(next & 0x7F) << shift;
                if (next < 0x80) return (long)(value >> 1) ^ -(long)(value & 1);
            }

            throw new MetadataFormatException("metadata record holds a number of more than ten bytes");
        }

        public int Int()
        {
            long value = Number();
            return value is >= int.MinValue and <= int.MaxValue
                ? (int)value
                : throw new MetadataFormatException($"metadata record holds {value} where 32 bits are expected");
        }

        public string? NullableString()
        {
            int length = Int();
            return length == -1 ? null : Encoding.UTF8.GetString(Take(length));
        }

        public string String() => NullableString() ?? throw new MetadataFormatException("metadata record lacks a text");

        public double Double() => BinaryPrimitives.ReadDoubleBigEndian(Take(8));

        /// <summary>A value of one of Kafka's enumerations.</summary>
        public byte EnumValue()
        {
            long value = Number();
            return value is >= 0 and <= byte.MaxValue
                ? (byte)value
                : throw new MetadataFormatException($"metadata record holds {value} where 8 bits are expected");
        }

        public AclRule Rule() => new(
            (AclResourceType)EnumValue(), String(), (AclPatternType)EnumValue(), String(), String(),
            (AclOperation)EnumValue(), (AclPermission)EnumValue());

        public ScramCredential? Credential()
        {
            int iterations = Int();
            return iterations == 0 ? null : new ScramCredential(Bytes(), iterations, Bytes(), Bytes());
        }

        public DelegationToken? Token()
        {
            if (NullableString() is not { } owner) return null;
            string requester = String();
            ImmutableArray<string>.Builder renewers = ImmutableArray.CreateBuilder<string>(Count());
            for (int i = renewers.Capacity; i > 0; i--) renewers.Add(String());
            return new DelegationToken(owner, requester, renewers.MoveToImmutable(), Number(), Number(), Number());
        }

        private byte[] Bytes() => Take(Int()).ToArray();

        public ImmutableArray<NodeId> Nodes()
        {
            ImmutableArray<NodeId>.Builder nodes = ImmutableArray.CreateBuilder<NodeId>(Count());
            for (int i = nodes.Capacity; i > 0; i--) nodes.Add(new NodeId(Int()));
            return nodes.MoveToImmutable();
        }

        public ImmutableArray<PartitionImage> Partitions(byte version)
        {
            ImmutableArray<PartitionImage>.Builder partitions = ImmutableArray.CreateBuilder<PartitionImage>(Count());
            for (int i = partitions.Capacity; i > 0; i--)
            {
                ImmutableArray<NodeId> replicas = Nodes();
                partitions.Add(version >= 1 ? new PartitionImage(replicas, Guids(replicas.Length)) : new PartitionImage(replicas));
            }

            return partitions.MoveToImmutable();
        }

        public RestoreSource Source()
        {
            string? store = NullableString();
            TopicId topic = new(Guid());
            string[] partitions = new string[Count()];
            for (int i = 0; i < partitions.Length; i++) partitions[i] = String();
            return new RestoreSource(store, topic, partitions);
        }

        public ReassignmentChanged Reassignment()
        {
            TopicId id = new(Guid());
            int partition = Int();
            ImmutableArray<NodeId> replicas = Nodes();
            return new ReassignmentChanged(id, partition, replicas, Guids(replicas.Length), Adding: Nodes(), Removing: Nodes());
        }

        public ImmutableSortedDictionary<string, string> Configs()
        {
            ImmutableSortedDictionary<string, string>.Builder configs = MetadataImage.NoConfigs.ToBuilder();
            for (int i = Count(); i > 0; i--) configs[String()] = String();
            return configs.ToImmutable();
        }

        public ImmutableArray<BrokerEndpoint> Endpoints()
        {
            ImmutableArray<BrokerEndpoint>.Builder endpoints = ImmutableArray.CreateBuilder<BrokerEndpoint>(Count());
            for (int i = endpoints.Capacity; i > 0; i--) endpoints.Add(new BrokerEndpoint(String(), String(), Int()));
            return endpoints.MoveToImmutable();
        }

        public readonly void End()
        {
            if (!_rest.IsEmpty) throw new MetadataFormatException($"metadata record is followed by {_rest.Length} stray bytes");
        }

        /// <summary>
        /// Reads a count. Each item has at least 1 byte, so a count above the remaining length is damage. Checks that before the
        /// allocation.
        /// </summary>
        private int Count()
        {
            int count = Int();
            return count >= 0 && count <= _rest.Length
                ? count
                : throw new MetadataFormatException($"metadata record claims {count} items in {_rest.Length} bytes");
        }

        private ImmutableArray<Guid> Guids(int count)
        {
            ImmutableArray<Guid>.Builder guids = ImmutableArray.CreateBuilder<Guid>(count);
            for (int i = 0; i < count; i++) guids.Add(Guid());
            return guids.MoveToImmutable();
        }

        private ReadOnlySpan<byte> Take(int length)
        {
            if (length < 0 || length > _rest.Length)
                throw new MetadataFormatException($"metadata record claims {length} bytes where {_rest.Length} are left");
            ReadOnlySpan<byte> taken = _rest[..length];
            _rest = _rest[length..];
            return taken;
        }
    }
}

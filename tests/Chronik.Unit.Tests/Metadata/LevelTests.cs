using Chronik.Model;

namespace Chronik.Metadata.Tests;

public sealed class LevelTests
{
    private readonly World _world = new(0);

    [Fact]
    public void A_raised_level_is_recorded_once_and_survives_a_restatement()
    {
        Assert.DoesNotContain(MetadataImage.Empty.ToRecords(), record => record is LevelChanged);
        World.Granted(Raise(FeatureLevel.Newest));
        _world.Apply(_world.Image.ToRecords());
        Assert.Equal(FeatureLevel.Newest, _world.Image.Level);
        Assert.Empty(_world.Do(new ChangeLevel(FeatureLevel.Newest)).Records);
    }

    [Fact]
    public void The_level_rises_only_when_every_registered_broker_speaks_it()
    {
        Register(1, FeatureLevel.Newest);
        Register(2, FeatureLevel.Oldest);
        World.Refused(Raise(9), KafkaError.InvalidUpdateVersion, "update version 9 for feature chronik.level", "broker 2 speaks 8");
        _world.Fence(2);
        World.Refused(Raise(9), KafkaError.InvalidUpdateVersion, "broker 2 speaks 8");
        Register(2, FeatureLevel.Newest);
        World.Granted(_world.Do(new ChangeLevel(9, ValidateOnly: true)).Results.Single());
        Assert.Equal(8, _world.Image.Level);
        World.Granted(Raise(9));
        Assert.Equal(9, _world.Image.Level);
    }

    [Theory]
    [InlineData(FeatureLevel.Oldest - 1)]
    [InlineData(-1)]
    [InlineData(FeatureLevel.Newest + 1)]
    public void A_level_that_the_controller_does_not_speak_is_refused(int level) =>
        World.Refused(Raise(level), KafkaError.InvalidUpdateVersion, $"{level}", $"The controller speaks {ProtocolVersions.Current}");

    [Fact]
    public void The_level_is_never_lowered()
    {
        World.Granted(Raise(9));
        World.Refused(Raise(8), KafkaError.InvalidUpdateVersion, "The cluster is at 9");
        Assert.Throws<InvariantViolationException>(() => _world.Image.Apply(new LevelChanged(8)));
    }

    [Fact]
    public void A_broker_that_does_not_speak_the_level_of_the_cluster_is_not_registered()
    {
        World.Granted(Register(1, FeatureLevel.Oldest));
        Register(1, FeatureLevel.Newest);
        World.Granted(Raise(9));
        World.Refused(Register(1, FeatureLevel.Oldest), KafkaError.UnsupportedVersion, "Broker 1 speaks chronik.level 8", "is at 9");
        Assert.Equal(FeatureLevel.Newest, _world.Image.Brokers[new NodeId(1)].Protocol.Max);
    }

    [Fact]
    public void The_level_has_its_own_record_format()
    {
        LevelChanged record = new(2);
        Assert.Equal("0A0004", Convert.ToHexString(MetadataRecordCodec.ToBytes(record)));
        Assert.Equal(record, MetadataRecordCodec.Read(MetadataRecordCodec.ToBytes(record)));
    }

    private ItemResult Raise(int level) => _world.Do(new ChangeLevel(level)).Results.Single();

    private ItemResult Register(int id, int newest) => _world.Do(
        new RegisterBroker(new NodeId(id), [new BrokerEndpoint("PLAINTEXT", "localhost", 9092 + id)], null)
        {
            Protocol = new ProtocolVersions(FeatureLevel.Oldest, newest),
        }).Results.Single();
}

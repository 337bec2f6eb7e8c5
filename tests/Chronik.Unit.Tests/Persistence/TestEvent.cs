using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace Chronik.Persistence.Tests;

public sealed record TestEvent(string What);

/// <summary>An event that its serializer refuses.</summary>
public sealed record UnserializableEvent;

public sealed class TestEventSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public const string Config = """
        akka.actor {
          serializers.testEvent = "Chronik.Persistence.Tests.TestEventSerializer, Chronik.Unit.Tests"
          serialization-bindings {
            "Chronik.Persistence.Tests.TestEvent, Chronik.Unit.Tests" = testEvent
            "Chronik.Persistence.Tests.UnserializableEvent, Chronik.Unit.Tests" = testEvent
          }
        }
        """;

    public override int Identifier => 4711;

    public override string Manifest(object o) => "H";

    public override byte[] ToBinary(object obj) =>
        obj is TestEvent testEvent ? Encoding.UTF8.GetBytes(testEvent.What) : throw new NotSupportedException("cannot serialize");

    public override object FromBinary(byte[] bytes, string manifest) =>
        manifest == "H" ? new TestEvent(Encoding.UTF8.GetString(bytes)) : throw new NotSupportedException($"manifest {manifest}");
}

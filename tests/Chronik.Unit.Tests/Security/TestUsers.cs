using System.Text;
using Chronik.Metadata;
using Chronik.Metadata.Tests;

namespace Chronik.Security.Tests;

/// <summary>A cluster with the users alice (password pw) and bob (password bobs), and those that a test adds.</summary>
internal sealed class TestUsers
{
    public const string TokenKey = "secret";

    private readonly World _world = new();

    public TestUsers()
    {
        Add("alice", ScramMechanism.Sha256, "pw");
        Add("bob", ScramMechanism.Sha512, "bobs");
    }

    public void Add(string name, ScramMechanism mechanism, string password) =>
        Add(name, mechanism, Scram.CredentialOf(mechanism, password, Encoding.ASCII.GetBytes("0123456789abcdefghijklmno")));

    public void Add(string name, ScramMechanism mechanism, ScramCredential credential) =>
        Granted(new AlterCredentials([new CredentialChange(new ScramUser(name, mechanism), credential)]));

    public void Add(string id, DelegationToken token) => Granted(new CreateToken(id, token));

    public Users At(long nowMs) => new(_world.Image.Security, new LoginKeys("cluster", TokenKey), nowMs);

    private void Granted(MetadataCommand command) => World.Granted(_world.Do(command).Results.Single());
}

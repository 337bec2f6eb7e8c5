using Chronik.Metadata;
using Chronik.Security;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>Administrators who change ACLs, users and quotas at random.</summary>
internal sealed class AclClient(Simulation sim, SimRandom random) : IWorkload
{
    private static readonly string[] Hosts = ["*", "10.0.0.1"];

    private bool _stopped;

    public AclChecker Checker { get; } = new(sim);

    public void Begin() => sim.After(random.Exponential(200_000), () =>
    {
        if (_stopped) return;
        Begin();
        MetadataCommand command = Next();
        if (sim.Leader(0) is { } controller) controller.Node.Do(() => controller.Commands.Submit(command));
    });

    public void Stop() => _stopped = true;

    public void Check() => Checker.Finish();

    private MetadataCommand Next()
    {
        Client client = random.Pick(AclChecker.Clients);
        AclPatternType pattern = random.Chance(0.5) ? AclPatternType.Literal : AclPatternType.Prefixed;
        AclRule rule = new(
            AclResourceType.Topic, random.Pick(AclChecker.Topics), pattern, client.Principal.Text, random.Pick(Hosts),
            random.Pick(AclChecker.Operations), random.Chance(0.3) ? AclPermission.Deny : AclPermission.Allow);
        return random.Next(6) switch
        {
            0 or 1 => new CreateAcls([rule]),
            2 => new DeleteAcls([new AclFilter(ResourceName: rule.ResourceName, Principal: rule.Principal)]),
            3 => new AlterCredentials([new CredentialChange(new ScramUser(client.Principal.Name, ScramMechanism.Sha512), NewPassword())]),
            4 => new AlterCredentials([new CredentialChange(new ScramUser(client.Principal.Name, ScramMechanism.Sha512), null)]),
            _ => new AlterQuotas([new QuotaAlteration(
                [new QuotaEntityPart("user", client.Principal.Name)],
                [new QuotaChange(QuotaKeys.ProducerByteRate, random.Chance(0.3) ? null : random.Next(1_000_000) + 1)])]),
        };
    }

    private ScramCredential NewPassword()
    {
        byte[] key = new byte[64];
        for (int i = 0; i < key.Length; i++) key[i] = (byte)random.Next(256);
        return new ScramCredential(key.AsMemory(0, 16), ScramCredential.MinIterations, key, key);
    }
}

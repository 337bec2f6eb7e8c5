namespace Chronik.Architecture.Tests;

/// <summary>systemd must know every line of the service; otherwise it logs a warning and ignores the line.</summary>
[Trait("Tier", "2")]
public sealed class ServiceTests
{
    private static readonly ExternalTool Tool = new("systemd-analyze", "--version", "Debian's package systemd has it");

    [SystemdFact]
    public void Systemd_accepts_the_service()
    {
        string folder = Directory.CreateTempSubdirectory().FullName;
        try
        {
            string unit = Path.Combine(folder, "chronik.service");
            string text = File.ReadAllText(Path.Combine(Repository.Root, "deploy/systemd/chronik.service"));
            File.WriteAllText(unit, text.Replace("/opt/chronik/chronik", "/bin/true", StringComparison.Ordinal)); // The program must exist.
            Assert.Equal((0, ""), Tool.Run("", "verify", unit));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class SystemdFactAttribute : FactAttribute
    {
        public SystemdFactAttribute() => Skip = Tool.SkipReason;
    }
}

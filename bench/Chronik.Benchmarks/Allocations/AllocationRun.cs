using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Diagnosers;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Running;
using BenchmarkDotNet.Toolchains.InProcess.Emit;

namespace Chronik.Benchmarks;

/// <summary>Runs the benchmarks of this folder with BenchmarkDotNet, which reads the arguments.</summary>
internal static class AllocationRun
{
    public static void Run(string[] args)
    {
        ManualConfig config = DefaultConfig.Instance
            .AddJob(Job.ShortRun.WithToolchain(InProcessEmitToolchain.Instance))
            .AddDiagnoser(MemoryDiagnoser.Default);
        BenchmarkSwitcher.FromAssembly(typeof(PathBenchmarks).Assembly).Run(args, config);
    }
}

using System.Runtime.CompilerServices;
using Chronik.Hosting;

// The package Chronik.Client has these types. Programs that were compiled against older releases look for them here.
[assembly: TypeForwardedTo(typeof(IRecordSerializer<>))]
[assembly: TypeForwardedTo(typeof(RejectRecordException))]

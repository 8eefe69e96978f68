podLabels: {team: t1}

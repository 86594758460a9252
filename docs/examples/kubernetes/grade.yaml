# Grades a class on Kubernetes. Each pod of an indexed job grades a share of the submissions. The
# volume contains `submissions` and `policy.toml`, and the image comes from docs/examples/container.
# The sandbox needs nodes with Landlock and Linux 5.19 or later. On other nodes, `grade-all` refuses
# to grade. If you trust the code, add --allow-missing-sandbox.
# When the job is complete, merge the results:
#   lab grade-all submissions --policy policy.toml --lab 2 --out grades/all --merge grades/0 --merge grades/1 …
apiVersion: batch/v1
kind: Job
metadata:
  name: lab-grade
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  # If a pod dies, its replacement resumes its share. A share that fails does not stop the others
  # (Kubernetes 1.33 or later).
  backoffLimitPerIndex: 2
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: grade
          image: labs
          # This name is for an image that was built or loaded on the nodes. Change it if you use a
          # registry.
          imagePullPolicy: IfNotPresent
          workingDir: /class
          command: [sh, -c]
          args:
            - >-
              exec /labs/target/debug/lab grade-all submissions --policy policy.toml --lab 2
              --out "grades/$JOB_COMPLETION_INDEX" --shard "$((JOB_COMPLETION_INDEX + 1))/8"
              --jobs 1 --cache /cache
          resources:
            requests: { cpu: "2", memory: 4Gi }
            limits: { memory: 4Gi }
          volumeMounts:
            - { name: class, mountPath: /class }
      volumes:
        - name: class
          persistentVolumeClaim: { claimName: class }
